package azure_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/drivertest"
	"github.com/nodefence/nodefence/test/lab/azureapi"
)

func TestPowerOffKeepsLocalNVMeDisks(t *testing.T) {
	check := func(size, options string, kept bool) {
		for _, scaleSet := range []string{"", set} {
			t.Run(size+options+" "+scaleSet, func(t *testing.T) {
				s, m := account(t), azureapi.Machine{Set: scaleSet, Name: "7", UUID: uuid, Size: "Standard_" + size, Codes: azureapi.Settled("running")}
				s.Put(m)
				d := newDriver(t, s, options)
				drivertest.CheckLocalDisks(t, d, machineOf(m), kept, func() bool { return strings.Contains(names(s), "PowerOff") })
				m.Codes = azureapi.Settled("stopped")
				s.Put(m)
				if r, err := d.Read(t.Context(), machineOf(m)), d.PowerOff(t.Context(), machineOf(m)); !r.SaysOff() || err != nil {
					t.Errorf("once it has stopped: got %s (%s) and the error %v for a power-off, want Off and none", r.Power, r.Failure.Message, err)
				}
			})
		}
	}
	for size := range strings.FieldsSeq(`L8s_v3 l8aos_v4 D4ds_v6 E8-2ads_v6 D4pds_v7 DC4ads_v6 FX4mds_v2 HB120-16rs_v3 HB120rs_v3 HX176rs
		NC24ads_A100_v4 ND96isr_H100_v5 NV36ads_A10_v5 M16lds_v4 M12ds_v3 M176ds_4_v3 M64bds_1_v3 F4ads_v7`) {
		check(size, "", true)
	}
	for size := range strings.FieldsSeq("Q8s_v1 DX4s_v1 FX8mds_v3 D4ds_v10 B4ds_v3 NC4s_v9 custom") { // Nothing is known about these.
		check(size, "", true)
	}
	for size := range strings.FieldsSeq(`D4s_v6 D4ds_v5 DS2_v2 DS11-1_v2 A2m_v2 B2ms B2ats_v2 E8-2as_v7 E4bds_v5 DC4ads_cc_v5 F4s_v2 FX4mds FX4ms_v2 GS5
		M128ms M12s_v3 M64ds_v2 M416s_8_v2 NC4as_T4_v3 NC16as_T4_v3 NC6s_v3 nc24rs_v3`) {
		check(size, "", false)
	}
	check("L8s_v3", `, "discardLocalDisks": true`, false)
	check("Q8s_v1", `, "discardLocalDisks": true`, false)
}

// A failed update leaves its provisioning state on a machine that keeps running. Its stop would then prove nothing.
func TestSurveyReportsAFailedOperation(t *testing.T) {
	for state, obstructed := range map[string]bool{"failed/NetworkingInternalOperationError": true, "failed": true, "updating": false, "succeeded": false} {
		for _, powerOff := range []bool{false, true} {
			s, m := account(t), azureapi.Machine{Name: "two", UUID: uuid, Codes: []string{"ProvisioningState/" + state, "PowerState/running"}}
			s.Put(m)
			d := newDriver(t, s, "")
			r, a := providers.Inspect(t.Context(), d, machineOf(m), powerOff)
			if found := fencing.JudgeFenceability(fencing.DefaultPolicy(), fencing.Source{Expected: machineOf(m).Expected}, r, a); found.Obstructed != obstructed {
				t.Errorf("%s: got %+v, want an obstacle: %t", state, found, obstructed)
			}
			if err := d.PowerOff(t.Context(), machineOf(m)); err != nil {
				t.Errorf("%s: got the error %v, want a power-off", state, err)
			}
		}
	}
}
