package proxmox_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/proxmox"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

// failedMachines starts a cluster with 50 more machines that are off.
func failedMachines(t *testing.T, byUUID bool) (s *pveapi.Server, d providers.Driver, failed []providers.Machine) {
	t.Helper()
	s, d, m := startCluster(t, pveapi.VM{Status: "stopped"})
	for i := range 50 {
		v := pveapi.VM{ID: 200 + i, Name: fmt.Sprint("node-", i), Node: "pve-2", UUID: fmt.Sprintf("%s%02d", nodeUUID[:34], i), Status: "stopped"}
		s.Put(v)
		m.Node, m.System, m.Expected.UUID = v.Name, fmt.Sprint(v.ID), v.UUID
		if byUUID {
			m.System = ""
		}
		failed = append(failed, m)
	}
	return s, d, failed
}

// TestOutage fails 50 machines behind a rate limit, while pveproxy has one free worker and one free connection. A search
// by UUID starts with an empty index.
func TestOutage(t *testing.T) {
	for name, byUUID := range map[string]bool{"by VM ID": false, "by UUID": true} {
		t.Run(name, func(t *testing.T) {
			s, _, failed := failedMachines(t, byUUID)
			s.Workers.OccupyAllBut(1)
			s.Connections.OccupyAllBut(1)
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool { return drivertest.CloseConnections(w, r, r) })
			drivertest.Outage{API: s, New: proxmox.New, Settings: providers.Settings{TLS: providers.TLS{CA: s.CAPEM()}}, Machines: failed, Window: time.Second}.Run(t)
		})
	}
}

func TestBacklog(t *testing.T) {
	t.Run("workers", func(t *testing.T) {
		s, d, failed := failedMachines(t, false)
		drivertest.Backlog{Queue: s.Workers, Driver: d, Machines: failed}.Run(t)
	})
	t.Run("connections", func(t *testing.T) {
		s, d, failed := failedMachines(t, false)
		drivertest.Backlog{Queue: s.Connections, Driver: d, Machines: failed}.Run(t)
	})
}

func TestEachRequestIsRetried(t *testing.T) {
	const requests = 4
	for n := range requests {
		t.Run(fmt.Sprint(n+1), func(t *testing.T) {
			t.Parallel()
			s, d, m := startCluster(t, pveapi.VM{Status: "stopped"})
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				return len(s.Calls()) == n+1 && respondWith(http.StatusTooManyRequests, "")(w, r)
			})
			want(t, "after a 429", d.Read(t.Context(), m), fencing.Off, fencing.NoFailure, "")
			if got := len(s.Calls()); got != requests+1 {
				t.Errorf("got %d requests, want %d", got, requests+1)
			}
		})
	}
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[*http.Request]{
		Start: func(t *testing.T, intercept func(http.ResponseWriter, *http.Request, *http.Request) bool) (providers.Driver, providers.Machine) {
			s, d, m := startCluster(t, pveapi.VM{Status: "running"})
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool { return intercept(w, r, r) })
			return d, m
		},
		IsCommand: func(r *http.Request) bool { return r.Method == http.MethodPost },
		Throttle:  func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
		Fail:      func(w http.ResponseWriter, status int) { pveapi.Refuse(w, status, "got timeout") },
	}.Run(t)
}
