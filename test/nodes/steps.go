package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// This file has the steps from which the faults are made.

// begin starts the clock of a fault, and returns the writer's machine.
func (r *run) begin() *testbed.Machine {
	latest := r.bed.Writes.Latest()
	r.began, r.writer = time.Now(), latest.Writer
	return r.machine(latest.Node())
}

// operate performs an operation of a machine, such as m.PowerLoss.
func (r *run) operate(what string, operation func(by string) error) {
	r.do(what, func(context.Context) error { return operation(testbed.ByLab) })
}

func (r *run) losePower(m *testbed.Machine) { r.operate(m.Name()+" loses power", m.PowerLoss) }

func (r *run) restorePower(m *testbed.Machine) {
	r.operate(m.Name()+" has power, and is switched on", func(by string) error { return errors.Join(m.PowerRestore(by), m.PowerOn(by)) })
}

// powerCycle keeps the machine off for as long as the slowest cold reboot in the logs of real servers.
func (r *run) powerCycle(m *testbed.Machine) {
	r.operate(m.Name()+" is off for 37 s", func(by string) error { return m.PowerCycle(by, 37*time.Second) })
}

func (r *run) freeze(m *testbed.Machine) { r.operate(m.Name()+" freezes", m.Hang) }

// thaw lets a frozen machine continue, unless it has been powered off.
func (r *run) thaw(m *testbed.Machine) {
	r.do(m.Name()+" thaws, if it still has power", func(ctx context.Context) error {
		if m.Power() == lab.Off {
			return nil
		}
		return errors.Join(m.Unhang(testbed.ByLab), m.SetClock(ctx))
	})
}

func (r *run) cut(m *testbed.Machine) { r.do(m.Name()+" loses its network", m.Cut) }

func (r *run) reconnect(m *testbed.Machine) { r.do(m.Name()+" has its network again", m.Reconnect) }

func (r *run) reboot(m *testbed.Machine) { r.do(m.Name()+" reboots", m.Reboot) }

func (r *run) panicKernel(m *testbed.Machine) { r.do("the kernel of "+m.Name()+" panics", m.Panic) }

func (r *run) loseBMC(m *testbed.Machine) { r.do("the BMC of "+m.Name()+" dies", m.BMC.Disconnect) }

func (r *run) changePassword(m *testbed.Machine) {
	r.do("the BMC of "+m.Name()+" gets another password", func(context.Context) error {
		m.BMC.ChangeRedfishPassword()
		return nil
	})
}

func (r *run) setFalseOff(m *testbed.Machine, where testbed.FalseOff) {
	what := [...]string{testbed.Nowhere: "is correct", testbed.InSystem: "reports its system as off", testbed.Everywhere: "reports its system and chassis as off"}[where]
	r.do("the BMC of "+m.Name()+" "+what, func(context.Context) error {
		m.BMC.SetFalseOff(where)
		return nil
	})
}

func (r *run) stopAPIServer() {
	r.do("the API server stops", func(context.Context) error {
		r.bed.StopAPIServer()
		return nil
	})
}

func (r *run) startAPIServer() { r.do("the API server starts", r.bed.StartAPIServer) }

func (r *run) awaitLeader() (pod *corev1.Pod) {
	since := time.Now()
	r.await("nodefence has a leader", func(ctx context.Context) (err error) {
		pod, err = r.leader(ctx, since)
		return err
	})
	if pod == nil {
		return &corev1.Pod{} // the run has failed
	}
	return pod
}

func (r *run) awaitNotReady(m *testbed.Machine) {
	r.await(m.Name()+" is NotReady", func(ctx context.Context) error {
		n, err := r.bed.Client.CoreV1().Nodes().Get(ctx, m.Name(), metav1.GetOptions{})
		if err == nil && controlplane.Ready(n) == corev1.ConditionTrue {
			return errors.New("it is Ready")
		}
		return err
	})
}

// awaitCase waits until the machine's open case matches, and returns it.
func (r *run) awaitCase(m *testbed.Machine, what string, matches func(v1alpha1.FencingCaseStatus) bool) (c v1alpha1.FencingCase) {
	r.await("the case of "+m.Name()+" "+what, func(ctx context.Context) (err error) {
		if c, err = r.openCase(ctx, m); err == nil && !matches(c.Status) {
			return fmt.Errorf("its state is %s", c.Status.State)
		}
		return err
	})
	return c
}

func (r *run) awaitHeld(m *testbed.Machine) v1alpha1.FencingCase {
	return r.awaitCase(m, "is held", func(s v1alpha1.FencingCaseStatus) bool { return s.Hold != nil })
}

// awaitFailover waits for a taint that rests on a kind of proof, and for a new writer.
func (r *run) awaitFailover(m *testbed.Machine, proof string) v1alpha1.FencingCase {
	c := r.awaitCase(m, "has applied the taint", func(s v1alpha1.FencingCaseStatus) bool { return s.Taint != nil && s.Taint.AppliedAt != nil })
	r.do("expect the proof "+proof, func(context.Context) error {
		if c.Status.Taint.Proof != proof {
			return fmt.Errorf("the proof is %s", c.Status.Taint.Proof)
		}
		return nil
	})
	r.awaitNewWriter()
	return c
}

// firstNewWrite returns the first write by a new writer since the fault began.
func (r *run) firstNewWrite() (testbed.Write, bool) {
	return r.bed.Writes.First(func(w testbed.Write) bool { return w.Received.After(r.began) && w.Writer != r.writer })
}

// awaitNewWriter waits for a new writer, and lets it write long enough for the old one to disturb it.
func (r *run) awaitNewWriter() {
	r.await("a new writer writes", func(context.Context) error {
		if _, found := r.firstNewWrite(); !found {
			return errors.New("no acknowledgement has come from a new writer")
		}
		return nil
	})
	r.watchFor(3 * time.Second)
}

// expectUntouched checks that no node was tainted and no BMC has powered the machine off.
func (r *run) expectUntouched(m *testbed.Machine) {
	r.do("expect no taint and no power-off", func(context.Context) error {
		if taints := r.seen.all(); len(taints) > 0 {
			return fmt.Errorf("%s was tainted", taints[0].Node)
		}
		if poweredOffByBMC(m) {
			return errors.New("a BMC powered the machine off")
		}
		return nil
	})
}

// expectShortWindow checks that the machine's latest case did not need the long proof window.
func (r *run) expectShortWindow(m *testbed.Machine) {
	r.shell("nodefence report " + m.Name() + " >report.md && ! grep 'long proof window' report.md")
}

func poweredOffByBMC(m *testbed.Machine) bool {
	return slices.ContainsFunc(m.History(), func(e lab.Event) bool {
		return e.Kind == lab.PoweredOff && strings.HasSuffix(e.By, ":"+testbed.BMCUser)
	})
}

func (r *run) expect(what string, isTrue func() bool) {
	r.do("expect that "+what, func(context.Context) error {
		if !isTrue() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

func (r *run) expectNoNewWriter() {
	r.expect("no new writer has started", func() bool {
		_, found := r.firstNewWrite()
		return !found
	})
}
