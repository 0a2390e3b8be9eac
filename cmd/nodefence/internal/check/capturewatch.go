package check

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// watchInterval is a compromise, because frequent polling crashes some BMCs.
	watchInterval = 2 * time.Second
	maxWatch      = 24 * time.Hour
)

const watchInstructions = `Watching for up to %s. nodefence changes nothing, so do these steps yourself:
  1. Power-cycle the machine through its BMC. Wait for the kubelet's new boot, and 30 s more.
     To shorten proof.hold, do this three times.
  2. Restart the BMC, and wait until it has reported On for a minute.
  3. Press Ctrl-C.

`

// machineWatch polls one machine and its kubelet. It has no means to send a command.
type machineWatch struct {
	policy    fencing.Policy
	machine   providers.Machine
	read      func(context.Context, providers.Machine) fencing.Reading
	kubelet   func(context.Context) (kubeletState, error)
	out, errs io.Writer
}

func readKubelet(ctx context.Context, cl *cli.Cluster, node string) (kubeletState, error) {
	n, err := cl.API.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return kubeletState{}, fmt.Errorf("read the node: %w", err)
	}
	lease, err := cl.API.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return kubeletState{}, fmt.Errorf("read the node's Lease: %w", err)
	}
	return kubeletState{n.Status.NodeInfo.BootID, kube.LeaseFacts(lease).RenewedAt}, nil
}

// verified turns a reading of another machine into a failure.
func (w machineWatch) verified(r fencing.Reading) fencing.Reading {
	if match, why := w.machine.Expected.Match(r.Identity); match == fencing.IdentityMismatch {
		r.Power = fencing.Unknown
		r.Failure = fencing.Failure{Kind: fencing.WrongMachine, Message: why}
	}
	return r
}

// run continues from the first reading and prints each change, until limit has passed or ctx ends.
func (w machineWatch) run(ctx context.Context, first fencing.Reading, limit time.Duration) (*hardwareReport, error) {
	switch first = w.verified(first); {
	case first.Failed():
		return nil, fmt.Errorf("cannot read the machine: %s", first.Failure.Message)
	case first.Power != fencing.On:
		return nil, fmt.Errorf("the BMC reports %s; start when the machine is on and its node is Ready", first.Power)
	}
	if w.policy.Mode != fencing.Observe {
		cli.PrintWrapped(w.errs, "warning: the node's group is in %s mode, so a running controller may fence the node unless you have paused it with nodefence pause", w.policy.Mode)
	}
	fmt.Fprintf(w.errs, watchInstructions, limit)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var mu sync.Mutex // guards t and the output
	var t timeline
	began := first.AskedAt
	show := func(event string) { fmt.Fprintf(w.out, "%8s  %s\n", time.Since(began).Round(time.Second), event) }
	t.addReading(began, first)
	show(t.Spans[0].String())
	var wg sync.WaitGroup
	wg.Go(func() {
		w.poll(ctx, func(call context.Context) time.Duration {
			r := w.verified(w.read(call, w.machine))
			mu.Lock()
			defer mu.Unlock()
			if ctx.Err() == nil && t.addReading(began, r) {
				show(t.Spans[len(t.Spans)-1].String())
			}
			return r.Failure.RetryAfter
		})
	})
	failing := false
	w.poll(ctx, func(call context.Context) time.Duration {
		k, err := w.kubelet(call)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil && t.addKubelet(offset(time.Since(began)), k):
			show("the kubelet reports a new boot")
		case err != nil && !failing && ctx.Err() == nil: // the API server may run on this machine
			cli.PrintWrapped(w.errs, "warning: cannot see the kubelet's heartbeats, and will keep trying: %v", err)
		}
		failing = err != nil
		return 0
	})
	wg.Wait()
	return t.measure(w.policy), nil
}

// poll calls query until ctx ends. query may ask for a longer pause. The end of the watch cancels a query instead of
// shortening its deadline, which a driver would report as the BMC's failure.
func (w machineWatch) poll(ctx context.Context, query func(context.Context) time.Duration) {
	for ctx.Err() == nil {
		call, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.policy.ReadTimeout)
		stop := context.AfterFunc(ctx, cancel)
		pause := query(call)
		stop()
		cancel()
		select {
		case <-time.After(max(pause, watchInterval)):
		case <-ctx.Done():
		}
	}
}

// print writes the results, and returns the exit status.
func (r *hardwareReport) print(out io.Writer) (status error) {
	section := document.Section{Title: "Settings", Head: []string{"setting", "configured", "measured", "result", "advice"}}
	for _, m := range r.Settings {
		measured := m.Longest.String()
		if m.Result == notMeasured {
			measured = "-"
		}
		if m.Result != longEnough {
			status = cli.ExitStatus(cli.ExitFindings)
		}
		section.Rows = append(section.Rows, document.Row{Cells: []string{m.Setting, m.Configured.String(), measured, string(m.Result), cli.OrDash(m.Advice)}})
	}
	fmt.Fprintf(out, "\n%s\n", cli.DocumentText(out, document.Document{section, {Text: r.holdAdvice()}}))
	return status
}

// holdAdvice returns the proof.hold that the power cycles support, or says why there is none.
func (r *hardwareReport) holdAdvice() []string {
	switch {
	case r.Cycles < minCycles:
		return []string{fmt.Sprintf("A shorter proof window needs %d power cycles in one run, each of which reads Off and ends in a new boot. This run saw %d.", minCycles, r.Cycles)}
	case r.SupportedHold == 0:
		return []string{"The watch ended before the BMC reported On again, so this run supports no shorter proof window."}
	}
	return []string{
		fmt.Sprintf("These %d power cycles support proof.hold: %s", r.Cycles, r.SupportedHold),
		"nodefence cannot know a restart that it has not seen. For example, a cold reboot by the firmware can read Off for longer, and would then be failed over. " +
			"Before you change the setting, read docs/configuration.md#shorten-the-proof-window.",
	}
}
