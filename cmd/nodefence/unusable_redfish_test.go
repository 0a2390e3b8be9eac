package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// Each cause gets its own remedy and no other, from init and from check with either driver.
func TestAdviceForUnusableRedfish(t *testing.T) {
	const useIP, useIPMI = "use its IP address", "ipmi://"
	for name, tt := range map[string]struct {
		quirk          redfishbmc.Quirk
		reason, remedy string
	}{
		"unknown host name":     {redfishbmc.HostHeaderCheck, "ProviderFailed", useIP},
		"unlicensed":            {redfishbmc.Unlicensed, "PrivilegeMissing", useIPMI},
		"unlicensed login":      {redfishbmc.Unlicensed.At(redfishbmc.Everything &^ redfishbmc.AreaRoot), "PrivilegeMissing", useIPMI},
		"unlicensed everywhere": {redfishbmc.Unlicensed.At(redfishbmc.Everything), "PrivilegeMissing", useIPMI},
		"disabled":              {redfishbmc.Disabled, "MachineNotFound", useIPMI},
		"starting":              {redfishbmc.IDRACNotReady, "ProviderBusy", ""},
		"missing privilege":     {redfishbmc.Forbidden, "PrivilegeMissing", ""},
		"missing system":        {redfishbmc.NotFound, "MachineNotFound", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRoom(t)
			bmc := r.redfish(r.node("one", "pool", "a"))
			bmc.Set(tt.quirk)
			address := strings.Replace(bmc.Addr(), "127.0.0.1", "localhost", 1)
			entry := fmt.Sprintf("one: {address: %q, serial: SN-one, fingerprint: %q}", address, bmc.Fingerprint())
			outputs := map[string]string{"init": r.initRefusal("one," + address)}
			for _, driver := range []string{"redfish", "redfish, options: {basicAuth: true, system: /redfish/v1/Systems/1}", "bmc, options: {drivers: [gofish]}"} {
				outputs[driver] = r.checkOutput(poolConfig(driver, "", entry))
				if !strings.Contains(outputs[driver], tt.reason) {
					t.Errorf("%s: got %q, want %s", driver, outputs[driver], tt.reason)
				}
			}
			for source, got := range outputs {
				for _, remedy := range []string{useIP, useIPMI} {
					if want := remedy == tt.remedy; strings.Contains(got, remedy) != want {
						t.Errorf("%s: got %q, want %q in it: %t", source, got, remedy, want)
					}
				}
			}
		})
	}
}
