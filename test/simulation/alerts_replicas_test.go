package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestReplicaThatIsNoSparePages(t *testing.T) {
	t.Parallel()
	const down, other = "typha-7d9c5b6f4-bcdfg", "typha-7d9c5b6f4-hjklm"
	for name, spoil := range map[string]func(*product){
		"it has a shared volume": func(p *product) { p.changePod(down, mountNFS) },
		"the other is not Ready": func(p *product) {
			p.changePod(other, func(pod *corev1.Pod) { pod.Status.Conditions = podReadiness(false) })
		},
		"the other is terminating":    func(p *product) { p.changePod(other, func(pod *corev1.Pod) { beginGracePeriod(pod, time.Hour) }) },
		"the other has another owner": func(p *product) { p.changePod(other, func(pod *corev1.Pod) { pod.OwnerReferences[0].Name = "other" }) },
		"the other's node fails":      func(p *product) { p.must(p.servers["node-2"].ForceOff(byTest)) },
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, manualsSite(5), func(p *product) {
				p.runTolerantReplicas("node-1", "node-2")
				p.losePower()
				p.wantPagesAfter(90 * time.Second)
				spoil(p)
				p.await(2*time.Minute, "a page", func() bool { return p.pagedAbout("node-1", "VolumeKept") })
				text := p.pager.all()[0].Annotations["description"]
				if !strings.Contains(text, "Deployment default/typha") || strings.Contains(text, "default/db") {
					t.Errorf("got %q, want only the workload that is down", text)
				}
			})
		})
	}
}

func TestStuckReplicaPagesWhileItsWorkloadLacksOne(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*product){
		"one of two is missing": func(p *product) { p.scaleDeployment("web", 2) },
		"the new pod is not Ready": func(p *product) {
			p.changePod(newReplica, func(pod *corev1.Pod) { pod.Status.Conditions = podReadiness(false) })
		},
		"the owner is unknown": func(p *product) {
			p.remove(statefulSetsResource.GroupVersion().WithResource("deployments"), "default", "web")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, manualsSite(3), func(p *product) {
				before := p.chatMessages.Load()
				p.stickRollout(1)
				p.run(7 * time.Minute)
				p.stopLeaderAndWait()
				p.wantPagesAfter(time.Minute)
				if got := p.chatMessages.Load() - before; got != 1 {
					t.Errorf("got %d chat messages, want 1", got)
				}
				spoil(p)
				if name != "the new pod is not Ready" { // One replica still serves.
					p.wantPagesAfter(4*time.Minute + 30*time.Second)
				}
				p.wantPagesAfter(time.Minute, "NodeBroken")
				p.scaleDeployment("web", 1)
				p.changePod(newReplica, func(pod *corev1.Pod) { pod.Status.Conditions = podReadiness(true) })
				p.awaitQuietPager(time.Minute)
			})
		})
	}
}

func TestBriefShortagesBesideAStuckPodPageNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		p.stickRollout(1)
		p.run(7 * time.Minute)
		for i, suffix := range []string{"bbbbb", "ccccc", "ddddd"} {
			p.scaleDeployment("web", 2+i)
			if i == 1 {
				p.stopLeaderAndWait()
			}
			p.run(3 * time.Minute)
			p.runDeploymentPod("node-3", "web", "7d9c5b6f4", suffix, mountNFS)
			p.wantPagesAfter(time.Minute)
		}
	})
}

func TestStuckPodOfAWorkloadThatWasNeverCompleteGetsNoExtraTime(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		p.stickRollout(2)
		p.wantPagesAfter(6*time.Minute, "NodeBroken")
		p.stopLeaderAndWait()
		p.wantPagesAfter(time.Minute, "NodeBroken")
		if !p.pager.all()[0].firing() {
			t.Error("got the page resolved by the new leader, want it open")
		}
	})
}
