package redfish

import (
	"testing"

	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) {
	defaults, err := parseOptions(nil)
	if err != nil {
		t.Fatal(err)
	}
	providertest.Page(t, name, defaults)
	providertest.States(t, name, redfish.OnPowerState, redfish.OffPowerState, redfish.PausedPowerState, redfish.PoweringOnPowerState, redfish.PoweringOffPowerState, "Sleeping", "Hibernating")
}
