package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestAlertAdviceWorks follows each common alert, using only what its text says. The workload must fail over, and the alert end.
func TestAlertAdviceWorks(t *testing.T) {
	t.Parallel()
	hang := func(p *product) { p.must(p.victim().Hang(byTest)) }
	reader, onlyRedfish := site{readOnly: true}, []platform{onRedfish}
	for _, c := range []struct {
		name   string
		on     []platform
		site   site
		inject func(*product)
		reason string
		follow func(p *product, alert string)
		within time.Duration
	}{
		{"hang/read-only", allPlatforms, reader, hang, "PoweredOn", (*product).powerOffByHand, time.Minute},
		{"hang/operator", allPlatforms, site{}, hang, "PoweredOn", (*product).runAdvisedCommand, time.Minute},
		{"hang/Fence", bareMetal, site{mode: fenceMode}, hang, "PowerOffWaits", (*product).runAdvisedCommand, time.Minute},
		{"hang/slow BMC", onlyRedfish, site{readOnly: true, latency: 2 * time.Second}, hang, "PoweredOn", (*product).followDenial, 90 * time.Second},
		{"Off in a powered chassis", onlyOpenBMC, site{mode: fenceMode}, (*product).hangWithFalseOff, "WitnessesDisagree", (*product).powerChassisOff, time.Minute},
		{"dead BMC", bareMetal, reader, (*product).failWithBMC, "Unreachable", (*product).runAdvisedCommand, 30 * time.Second},
		{"dead host", hypervisorPlatforms, reader, func(p *product) { p.killHost(withoutHA) }, "HostUnreachable", (*product).runAdvisedCommand, 30 * time.Second},
		{"password/confirm", onlyRedfish, reader, (*product).failWithNewPassword, "CredentialsRefused", (*product).runAdvisedCommand, 30 * time.Second},
		{"password/correct", onlyRedfish, reader, (*product).failWithNewPassword, "CredentialsRefused", (*product).correctNamedSecret, 4 * time.Minute},
		{"certificate/confirm", onlyRedfish, reader, (*product).failWithNewCertificate, "Untrusted", (*product).runAdvisedCommand, 30 * time.Second},
		{"certificate/pin", onlyRedfish, reader, (*product).failWithNewCertificate, "Untrusted", (*product).pinNamedCertificate, 3 * time.Minute},
	} {
		for _, on := range c.on {
			t.Run(fmt.Sprintf("%s/%s", c.name, on), func(t *testing.T) {
				t.Parallel()
				at := c.site
				at.platform = on
				withProduct(t, at, func(p *product) {
					c.inject(p)
					p.await(4*time.Minute, "a page for "+c.reason, func() bool { return p.pageText(c.reason) != "" })
					p.t.Log(p.pageText(c.reason))
					c.follow(p, p.pageText(c.reason))
					p.await(c.within, "a failover, and the end of the alert", func() bool {
						return p.tainted("node-1") && p.leftOn("node-1") == 0 && p.pageText(c.reason) == ""
					})
				})
			})
		}
	}
}

// pageText returns the text of the firing alert about the case of node-1, or "".
func (p *product) pageText(reason string) string {
	for _, a := range p.alertmanager.all() {
		if a.pages() && a.firing() && a.Labels["node"] == "node-1" && a.Labels["case"] != "" && a.Labels["reason"] == reason {
			return a.Annotations["description"]
		}
	}
	return ""
}

func (p *product) failWithBMC() {
	p.net.SetDown(managementHost(1), true)
	p.must(p.victim().ForceOff(byTest))
}

const rotatedPassword = "a rotated password"

func (p *product) failWithNewPassword() {
	for _, b := range p.redfish {
		b.SetPassword(p.account().Username, rotatedPassword)
		b.ForgetSessions()
	}
	p.must(p.victim().ForceOff(byTest))
}

func (p *product) failWithNewCertificate() {
	p.must(p.redfish["node-1"].SetCertificate(redfishbmc.CertSelfSigned))
	p.net.CloseConnections(managementHost(1))
	p.must(p.victim().ForceOff(byTest))
}

// quote returns the submatches of a pattern that the alert must contain.
func (p *product) quote(alert, pattern string) []string {
	p.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(alert)
	if found == nil {
		p.t.Fatalf("the alert does not match %s", pattern)
	}
	return found[1:]
}

// runAdvisedCommand submits the request that the alert's command stands for.
func (p *product) runAdvisedCommand(alert string) {
	command := p.quote(alert, `(?m)nodefence (fence|confirm-off) node-1( --force)? --reason WHY$`)
	action := map[string]string{"fence": "PowerOff", "confirm-off": "ConfirmOff"}[command[0]]
	p.expectAnswer(v1alpha1.FencingRequestSpec{Action: action, Force: command[1] != ""}, "Granted")
}

// powerOffByHand checks that nodefence neither offers nor grants a power-off, and presses the button instead.
func (p *product) powerOffByHand(alert string) {
	p.quote(alert, `or power it off\..* does not permit a power-off`)
	if strings.Contains(alert, "nodefence fence") {
		p.t.Error("the alert recommends a power-off that the account lacks")
	}
	p.expectAnswer(v1alpha1.FencingRequestSpec{Action: "PowerOff"}, "Refused")
	p.must(p.victim().ForceOff(byTest))
}

// followDenial covers a BMC that is too slow to reveal the account's role within a reading. The command is then recommended,
// and a second alert must report its denial promptly.
func (p *product) followDenial(alert string) {
	p.runAdvisedCommand(alert)
	p.await(30*time.Second, "a page for the denial", func() bool { return p.pageText("PowerOffFailed") != "" })
	p.quote(p.pageText("PowerOffFailed"), `(?s)power the machine off yourself.*rejected the command`)
	p.run(30 * time.Second) // The operator opens the console.
	p.must(p.victim().ForceOff(byTest))
}

func (p *product) correctNamedSecret(alert string) {
	p.quote(alert, "Correct the credentials")
	p.changeSecret(func(s *corev1.Secret) {
		p.quote(alert, `Secret \S*`+s.Name)
		s.Data["password"] = []byte(rotatedPassword)
	})
}

// pinNamedCertificate edits the configuration as nodefence pin --write does, and reloads it.
func (p *product) pinNamedCertificate(alert string) {
	fingerprint := p.quote(alert, `(?s)pin the fingerprint.*SHA-256 ([0-9a-f]{64})`)[0]
	for _, r := range p.replicaPods {
		old := r.process.config.Load()
		group, err := old.Group(config.NodeView{Name: "node-1", Labels: p.node("node-1").Labels})
		p.must(err)
		text, err := old.WithPins([]config.Pin{{Path: group.ManagementPaths()[0], Node: "node-1", Fingerprint: fingerprint}})
		p.must(err)
		r.process.reload(string(text))
		go old.Close()
	}
}

// hangWithFalseOff imitates openbmc/phosphor-state-manager a518bd3, host_check.cpp: a host that is hung when its BMC starts reads Off,
// so another restart of the BMC changes nothing.
func (p *product) hangWithFalseOff() {
	p.hangKernel()
	p.setFirmwareFaults("node-1", redfishbmc.ReadsOff)
}

func (p *product) powerChassisOff(alert string) {
	if !strings.Contains(alert, "power its chassis off") || strings.Contains(alert, "ignoreChassis") {
		p.t.Fatalf("got the advice %q, want that to power the chassis off, and not to ignore it", alert)
	}
	p.losePower()
}

// expectPagesSay requires an open page with the reason on each channel, and that all such pages or none contain the text.
func (p *product) expectPagesSay(reason, text string, want bool) {
	p.t.Helper()
	for _, l := range []*alertLog{p.alertmanager, p.pager} {
		open := slices.DeleteFunc(l.withReason(reason), func(a receivedAlert) bool { return !a.firing() })
		if len(open) == 0 {
			p.t.Errorf("got no open page for %s, want one", reason)
		}
		for _, a := range open {
			if got := a.Annotations["description"]; strings.Contains(got, text) != want {
				p.t.Errorf("got the page %q, want that it contains %q: %t", got, text, want)
			}
		}
	}
}

// machineStop is a way in which the machine of node-1 goes off.
type machineStop struct {
	fault                  func(*product)
	byNodefence, newLeader bool
}

var machineStops = map[string]machineStop{
	"nodefence":           {(*product).hangKernel, true, false},
	"the previous leader": {(*product).hangKernel, true, true},
	"someone else":        {(*product).losePower, false, false},
}

func (s machineStop) perform(p *product, onceOff func()) {
	s.fault(p)
	p.await(3*time.Minute, "off", func() bool { return p.victim().Power() == lab.Off })
	onceOff()
	if s.newLeader {
		p.run(2 * time.Second)
		p.stopLeaderAndWait()
	}
}

// The BMC's network port loses power with the host.
func TestUnreachableReportsOnlyNodefencesPowerOff(t *testing.T) {
	eachOf(t, site{mode: guideMode, size: 6, followsManual: true}, machineStops, func(p *product, s machineStop) {
		s.perform(p, func() { p.setEndpointDown(1, true) })
		p.run(4 * time.Minute)
		if p.tainted("node-1") {
			p.t.Fatal("got a taint, want none without a proof")
		}
		p.expectPagesSay("Unreachable", sentPowerOffNote, s.byNodefence)
		p.expectPagesSay("Unreachable", "machine is off", false)
	})
}

// The volume detaches only while its node is up, and nodefence starts the machine only after the detach.
func TestWorkloadsStuckSaysWhoMustStartTheMachine(t *testing.T) {
	eachOf(t, site{mode: guideMode, size: 6, followsManual: true}, machineStops, func(p *product, s machineStop) {
		s.perform(p, func() {
			p.addStuckVolume("node-1", "shop", stuckVolume{phase: corev1.VolumeBound, failed: true, deletedAgo: time.Second})
		})
		p.run(8 * time.Minute)
		if p.victim().Power() != lab.Off {
			p.t.Fatal("got a running machine, want it off while its volume is attached")
		}
		p.expectPagesSay("WorkloadsStuck", sentPowerOffNote, s.byNodefence)
		p.expectPagesSay("WorkloadsStuck", "start its machine", true)
	})
}
