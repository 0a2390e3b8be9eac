package openstack_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

func TestOutage(t *testing.T) {
	c := project(t)
	c.Intercept(drivertest.CloseConnections)
	o := drivertest.Outage{API: c, New: openstack.New, Settings: providers.Settings{
		TLS: providers.TLS{CA: c.CAPEM()}, Options: fmt.Appendf(nil, `{"authURL": %q}`, c.AuthURL()),
	}}
	for n := range 50 {
		id := fmt.Sprintf("6ba7b810-9dad-41d1-80b4-1000000000%02d", n)
		c.Put(openstackapi.Server{ID: id, VM: "stopped", Power: 4})
		o.Machines = append(o.Machines, machine(id))
	}
	o.Run(t)
}

func TestCommandRetry(t *testing.T) {
	drivertest.CommandRetry[openstackapi.Call]{
		Start: func(t *testing.T, intercept func(http.ResponseWriter, *http.Request, openstackapi.Call) bool) (providers.Driver, providers.Machine) {
			c := project(t)
			c.Intercept(intercept)
			return newDriver(t, c, ""), machine(one)
		},
		IsCommand: func(c openstackapi.Call) bool { return c.Name == "os-stop" },
		Throttle:  func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
		Fail: func(w http.ResponseWriter, status int) {
			openstackapi.WriteError(w, status, "computeFault", "An error occurred.")
		},
	}.Run(t)
}
