package simulation

import "time"

// fullEviction is how long Kubernetes may take to evict 100 pods, because its unreachable taint queues each of them a second time.
const fullEviction = 40 * time.Second

var fullNodeRows = []faultRow{{
	name: "full-node", title: "A node with 100 pods loses power. Its stateful pods leave up to 40 s before the others",
	inject: onFullNode((*product).losePower), lasts: minutes(1, 1.5),
	confirm: plainFailover.whenFull(),
}, {
	name: "full-node-hang", title: "A node with 100 pods hangs",
	inject: onFullNode((*product).hangKernel), lasts: minutes(2, 3),
	confirm: reportsRunning, fence: fencesAfterWait.whenFull(), silent: fencesSilent.whenFull(), member: fencesBroken.whenFull(),
	withWatchdog: byMode{confirm: waitsForBoot, guide: fencesSilent.whenFull()},
}, {
	name: "full-node-shutdown", shutsDown: true, title: "A graceful node shutdown of 20 s leaves 100 pods behind",
	inject: onFullNode((*product).announceShutdown), lasts: minutes(1, 1.5),
	confirm: expectation{failsOver, usualFailover + 20*time.Second, noPage}.whenFull(),
}, {
	name: "full-node-webhook", title: "A node with 100 pods loses power, and with it a replica of a webhook for pod deletions",
	inject: onFullNode(func(p *product) { p.loseWebhookReplica(); p.losePower() }), lasts: minutes(1, 1.5),
	confirm: plainFailover.whenFull(),
}}

func onFullNode(fault func(*product)) func(*product) {
	return func(p *product) {
		p.fillNode(p.target())
		p.run(time.Second)
		fault(p)
	}
}

func (e expectation) whenFull() expectation {
	e.deadline += fullEviction
	return e
}

// judgeReplacements fails a run in which a pod is deleted after it has moved to a healthy node.
func (j *judge) judgeReplacements() {
	for _, name := range j.deletedReplacements {
		j.fail(lostReplacement, "", "the replacement of %s was deleted on a healthy node", name)
	}
	j.deletedReplacements = nil
}
