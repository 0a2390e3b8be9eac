package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/kube"
)

// Each rule of the oracle must be able to fail.
func TestMatrixOracleDetectsViolations(t *testing.T) {
	t.Parallel()
	powerOff := func(p *product) { p.run(time.Second); p.must(p.victim().ForceOff("nodefence")); p.run(time.Second) }
	taint := func(p *product) { p.taintNode("node-1", kube.OutOfServiceTaint) }
	for want, row := range map[string]faultRow{
		"running boot":            {inject: taint},
		"the taint of node-1":     {inject: taint},
		"booting or reconnecting": {inject: func(p *product) { p.resetMachine(); powerOff(p) }},
		"does not permit":         {inject: func(p *product) { p.hangKernel(); powerOff(p) }},
		"cost the quorum":         {inject: func(p *product) { isolating("node-2")(p); powerOff(p) }},
		"before the announced":    {inject: func(p *product) { p.hangKernel(); p.run(waitAlert); powerOff(p) }},
		"false page":              {inject: (*product).stopKubelet, lasts: minutes(3, 3)},
		"without a failover":      {inject: (*product).stopKubelet, lasts: minutes(2, 2)},
		"went unreported":         {inject: func(*product) {}, lasts: minutes(2, 2), fence: reportsRunning},
		"got a failover after":    {inject: (*product).hangKernel, fence: fencesSilent},
	} {
		t.Run(want, func(t *testing.T) {
			var got []string
			row.confirm = pagesNobody
			withProduct(t, site{platform: onIPMI, mode: fenceMode}, func(p *product) { p.runFault(row, func(finding string) { got = append(got, finding) }) })
			if !slices.ContainsFunc(got, func(finding string) bool { return strings.Contains(finding, want) }) {
				t.Errorf("got the findings %q, want one with %q", got, want)
			}
		})
	}
}
