package proxmox_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/pveapi"
)

func TestSharedConnections(t *testing.T) {
	inVirtualTime(t, "serve many readings", pveapi.VM{}, func(t *testing.T, s *pveapi.Server, d providers.Driver, m providers.Machine) {
		var mu sync.Mutex
		connections := map[string]bool{}
		s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			connections[r.RemoteAddr] = true
			return false
		})
		free := s.Connections.Free()
		var readings sync.WaitGroup
		for range 50 {
			readings.Go(func() { want(t, "concurrent", d.Read(t.Context(), m), fencing.On, 0, "") })
		}
		readings.Wait()
		time.Sleep(time.Second)
		if open := free - s.Connections.Free(); len(connections) > 3 || open != 0 {
			t.Errorf("got %d connections of which %d are still open, want at most 3 and none open", len(connections), open)
		}
	})
	inVirtualTime(t, "are not blocked by a dead host", pveapi.VM{}, func(t *testing.T, s *pveapi.Server, d providers.Driver, m providers.Machine) {
		s.Put(pveapi.VM{ID: 101, Node: "pve-3", Status: "running"})
		s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			return strings.Contains(r.URL.Path, "/pve-3/") && hang(w, r)
		})
		lost := m
		lost.System = "101"
		var readings sync.WaitGroup
		for range 10 {
			readings.Go(func() { want(t, "on the dead host", d.Read(t.Context(), lost), fencing.Unknown, fencing.TimedOut, "") })
		}
		time.Sleep(time.Second)
		began := time.Now()
		want(t, "on another host", d.Read(t.Context(), m), fencing.On, 0, "")
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("the reading took %s, want at most 500ms", took)
		}
		m.Fingerprint = strings.Repeat("ab", 32)
		want(t, "with another pin", d.Read(t.Context(), m), fencing.Unknown, fencing.Untrusted, "")
		readings.Wait()
	})
}
