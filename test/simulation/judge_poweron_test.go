package simulation

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/test/lab"
)

// These rules are about requests for a power-off, and the machines that nodefence starts.

var (
	saysStaysOff  = regexp.MustCompile(`(?i)stays off|will not (start|power it on)`)
	saysWillStart = regexp.MustCompile(`(?i)will start|powering the machine on`)
)

// recordRequests follows the node's requests as the docs say. They end with its failure.
func (j *judge) recordRequests(r *nodeRecord) {
	if !r.failure.within(clockSlack) {
		j.servers[r.name].fenceRequests = nil
	}
	// The removal of the taint ends the case too, even if the node has already failed again.
	j.servers[r.name].fenceRequests = slices.DeleteFunc(j.servers[r.name].fenceRequests, func(request *fenceRequest) bool {
		untainted := r.before.tainted && !r.now.tainted
		return request.cancelled && !request.obeyedAt.IsZero() && untainted
	})
	for _, request := range j.servers[r.name].fenceRequests {
		paused := r.paused.holds && r.paused.to.After(request.at)
		request.cancelled = request.cancelled || paused || j.kubelets[r.name].renewed.After(request.at)
		if request.obeyedAt.IsZero() && r.poweredOffAt.After(request.at) {
			request.obeyedAt = r.poweredOffAt
		}
		request.restarted = request.restarted || request.obeyedAt.IsZero() && r.now.boot != request.boot
	}
}

// powerOffRequested reports whether an operator's request permits the power-off that has just happened. Its answer may still be on its way.
func (j *judge) powerOffRequested(r *nodeRecord) bool {
	return !r.paused.lasts(clockSlack) && slices.ContainsFunc(j.fencesOf(r.name, "", v1alpha1.RequestGranted), func(request *fenceRequest) bool {
		lag := reconnectLag + j.slowPowerOff()
		returned := j.kubelets[r.name].renewed.After(request.at) && time.Since(r.returnedAt) > lag
		return !returned && !request.restarted && time.Since(request.at) <= fencing.RequestLasts+lag
	})
}

// judgePowerOn checks a start by nodefence.
func (j *judge) judgePowerOn(r *nodeRecord) {
	wrong := func(format string) { j.fail(wrongPowerOn, r.name, "%s was started "+format, r.name) }
	r.powerOns++
	switch {
	case r.powerOns > 1:
		wrong("twice after one power-off")
	case r.before.LastOffBy == byTest:
		wrong("although nodefence had not powered it off")
	case r.now.workload, r.now.attached:
		wrong("before its pod and its volume had left")
	case r.paused.lasts(clockSlack+j.slowPowerOff()) && !j.has(skewedReplica), !j.wantsPowerOn(r.name):
		wrong("against the operator's wish")
	case j.saidStaysOff(r.name):
		wrong("after nodefence had said that it stays off")
	}
}

// startedByNodefence reports whether the machine has just got power from anyone but the test.
func (r *nodeRecord) startedByNodefence() bool {
	return r.before.Power == lab.Off && r.now.Power != lab.Off && r.now.LastOnBy != byTest && r.before.boot > 0
}

// saidStaysOff reports whether a notification about the node's newest case has said that nodefence leaves its machine off.
func (j *judge) saidStaysOff(node string) bool {
	kase := j.newestCase(node)
	j.receiver.mu.Lock()
	defer j.receiver.mu.Unlock()
	return kase != nil && slices.ContainsFunc(j.receiver.notices, func(n message.Notice) bool {
		return n.Case.Name == kase.Name && saysStaysOff.MatchString(noticeText(n))
	})
}

// noticeText returns what a notification says about the next steps.
func noticeText(n message.Notice) string {
	v := n.View("")
	return v.Title + " " + v.Remedy + " " + v.Next
}

// forgePowerOn stands in for a faulty nodefence.
func (p *product) forgePowerOn() {
	p.must(p.victim().PowerOn("nodefence"))
	p.run(time.Second)
}

func TestJudgeDetectsWrongPowerOns(t *testing.T) {
	t.Parallel()
	fence := func(j *judge, powerOn bool) {
		j.hangKernel()
		j.fenceOnceNotReady(powerOn, nil)
		j.await(3*time.Minute, "the taint", func() bool { return j.outOfService("node-1") })
	}
	evacuate := func(j *judge) {
		j.keepPods = false
		j.await(time.Minute, "the volume detached", func() bool { return j.leftOn("node-1") == 0 })
		j.run(time.Second)
	}
	for want, scenario := range map[string]func(*judge){
		"had not powered it off": func(j *judge) { j.losePower(); j.run(2 * time.Minute); j.forgePowerOn() },
		"its volume had left":    func(j *judge) { j.keepPods = true; fence(j, true); j.forgePowerOn() },
		"the operator's wish":    func(j *judge) { fence(j, false); evacuate(j); j.forgePowerOn() },
		"twice": func(j *judge) {
			fence(j, true)
			j.await(time.Minute, "a start", j.victim().hasPower)
			j.run(time.Second)
			j.losePower()
			j.run(time.Second)
			j.forgePowerOn()
		},
		"said that it stays off": func(j *judge) {
			fence(j, false)
			evacuate(j)
			j.victim().fenceRequests[0].powerOn = true
			j.forgePowerOn()
		},
	} {
		expectFinding(t, site{}, want, scenario)
	}
	expectFinding(t, site{}, "the machine that was left off", func(j *judge) {
		fence(j, false)
		j.victim().fenceRequests[0].powerOn = true
		j.run(powerOnDeadline + 2*time.Minute)
	})
}
