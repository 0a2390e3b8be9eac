package gcp_test

import (
	"testing"

	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/gceapi"
)

func TestPowerOffKeepsALocalSSD(t *testing.T) {
	for options, kept := range map[string]bool{"": true, `, "discardLocalDisks": true`: false} {
		s, key := account(t)
		s.Put(gceapi.Instance{Name: "one", ID: one.ID, Status: "RUNNING", LocalSSD: true})
		drivertest.CheckLocalDisks(t, newDriver(t, s, options), machine("one", key), kept, func() bool { return s.Get("one").Status != "RUNNING" })
	}
}
