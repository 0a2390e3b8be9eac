package onboard

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/memnet"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestScanNamesTheSettingsForASlowBMC(t *testing.T) {
	for want, quirk := range map[string]rf.Quirk{
		"":                     rf.Slow(time.Second),
		"proof.timeout to 15s": rf.Slow(2 * time.Second),
		"proof.timeout to 20s": rf.Slow(9 * time.Second).At(rf.AreaManager),
		"proof.timeout to 30s": rf.Slow(4 * time.Second),
		"proof.timeout to 45s": rf.Slow(6 * time.Second), // This exceeds init's own timeout.
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memnet.New()
			m := lab.New(lab.Config{Name: "worker", Running: true})
			b, err := rf.Start(rf.Config{Systems: []rf.System{{Machine: m}}, Listener: network.Listen("127.0.0.1:443")})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { time.Sleep(time.Minute); _ = b.Close(); m.Close(); network.Close() }()
			b.Set(quirk)
			var errs strings.Builder
			i := initRun{cluster: &clusterInventory{}}
			i.errs, i.timeout, i.registry = &errs, 20*time.Second, providers.Registry{}
			for _, name := range setup.Drivers {
				i.registry[name] = func(s providers.Settings) (providers.Driver, error) { s.Dial = network.Dial; return redfish.New(s) }
			}
			i.credentials = map[string]providers.Credentials{"bmc": {Username: "admin", Password: "adminpass"}}
			i.endpoints = []*setup.Endpoint{{Address: b.Addr(), Fingerprint: b.Fingerprint(), Account: "bmc"}}
			i.scan(t.Context())
			if got := errs.String(); !strings.Contains(got, want) || strings.Contains(got, "warning") != (want != "") {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
