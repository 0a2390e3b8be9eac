package simulation

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// Each rule of the oracle must be able to fail.
func TestMatrixOracleDetectsViolations(t *testing.T) {
	t.Parallel()
	powerOff := func(p *product) { p.run(time.Second); p.must(p.victim().ForceOff("nodefence")); p.run(time.Second) }
	taint := func(p *product) { p.taintNode("node-1", kube.OutOfServiceTaint) }
	untaint := func(p *product) { p.changeNode("node-1", func(n *corev1.Node) { n.Spec.Taints = nil }) }
	muted := func(p *product) { p.net.SetDown(alertmanagerHost, true) }
	unmuted := func(p *product) { p.net.SetDown(alertmanagerHost, false) }
	pageAbout := func(p *product, node string) {
		body := `[{"labels": {"alertname": "FencingHeld", "severity": "warning", "reason": "PoweredOn", "node": "` + node + `"}, "endsAt": "2100-01-01T00:00:00Z"}]`
		p.alertmanager.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/v2/alerts", strings.NewReader(body)))
	}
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
		"S14":                     {inject: func(p *product) { muted(p); p.stopKubelet(); p.run(5 * time.Minute) }},
		"the problem did not":     {inject: func(p *product) { p.unplug(); p.run(waitAlert); muted(p) }, lasts: minutes(7, 7)},
		"ended, and returned":     {inject: func(p *product) { p.unplug(); p.run(waitAlert); muted(p); p.run(6 * time.Minute); unmuted(p) }, lasts: minutes(3, 3)},
		"only while its node":     {inject: func(p *product) { pageAbout(p, "node-2") }, fence: waitsForBoot, lasts: seconds(2, 2)},
		"its kubelet was down":    {inject: func(p *product) { p.timeFailover("node-1", usualFailover); untaint(p) }},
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
