package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func expectBootSurvives(p *product, fault func()) {
	p.t.Helper()
	boot := p.victim().boot()
	fault()
	p.run(10 * time.Minute)
	if p.victim().boot() != boot || !p.victim().running() {
		p.t.Errorf("a healthy machine was powered off\n%s", p.describe())
	}
}

// The file comes from nodefence init without --unattended, and only its mode is changed.
func TestGeneratedConfigSparesAGuestDuringASnapshot(t *testing.T) {
	withProduct(t, site{platform: onVSphere, mode: fenceMode, size: 4}, func(p *product) {
		expectBootSurvives(p, func() {
			p.hangKernel()
			p.run(60 * time.Second)
			p.thawGuest()
		})
	})
}

// The unattended settings are switched on by hand, and an upgrade stops the kubelet for 150 seconds.
func TestUpgradeOfK3sOrRKE2IsNoDeadKubelet(t *testing.T) {
	t.Parallel()
	enable := func(text string) string {
		return strings.Replace(text, "  mode: Fence", "  powerOff: {whenSilent: true, whenBroken: true, recover: PowerOn}\n  mode: Fence", 1)
	}
	for _, version := range []string{"v1.33.4+rke2r1", "v1.33.4+k3s1"} {
		t.Run(version, func(t *testing.T) {
			withProduct(t, site{mode: fenceMode, size: 4, edit: enable}, func(p *product) {
				for _, node := range p.nodes {
					p.changeNode(node, func(n *corev1.Node) { n.Status.NodeInfo.KubeletVersion = version })
				}
				p.run(3 * time.Minute)
				expectBootSurvives(p, func() {
					p.stopKubelet()
					p.run(150 * time.Second)
					p.victim().kubeletStopped = false
				})
				if c := p.newestCase("node-1"); c.Status.PowerOff != nil { // The final safety check alone would also save the boot.
					p.t.Errorf("got an attempt to power off, want none\n%s", p.describe())
				}
			})
		})
	}
}
