package request

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

const (
	maxConcurrentRequests = 16
	// pollInterval is how often all requests are listed to read their responses.
	pollInterval = time.Second
)

// confirmation tracks the manual confirmation for one node.
type confirmation struct {
	node string
	// request is the name of the FencingRequest, or empty if none was created.
	request string
	// err is why the request was not created. It is nil if there was no attempt.
	err       error
	responded bool
}

// tally counts confirmations by outcome.
type tally struct{ granted, refused, pending, notSubmitted int }

// String returns a summary, such as "2 granted, 1 refused".
func (t tally) String() string {
	parts := []string{fmt.Sprintf("%d granted", t.granted)}
	for _, p := range []struct {
		n    int
		what string
	}{{t.refused, "refused"}, {t.pending, "pending"}, {t.notSubmitted, "not submitted"}} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", p.n, p.what))
		}
	}
	return strings.Join(parts, ", ")
}

// submitConfirmations creates a request for each node, with the Lease renewal that the user was
// shown. Reading the Lease again would extend the confirmation to a kubelet that has sent a
// heartbeat since.
func submitConfirmations(ctx context.Context, c *cli.Cluster, f confirmFlags, nodes []candidate, errs io.Writer) ([]confirmation, error) {
	lookup, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	self, err := c.WhoAmI(lookup)
	if err != nil {
		return nil, fmt.Errorf("look up your user name on the API server: %w", err)
	}
	fmt.Fprintf(errs, "submitting requests as %s; waiting for nodefence ...\n", self)
	defer cli.ShowWaiting(errs, "submitting the requests")()
	confirmations := make([]confirmation, len(nodes))
	slots := make(chan struct{}, maxConcurrentRequests)
	var wg sync.WaitGroup
	for i, n := range nodes {
		confirmations[i].node = n.name
		slots <- struct{}{}
		if ctx.Err() != nil {
			<-slots
			continue
		}
		wg.Go(func() {
			defer func() { <-slots }()
			// Finish the request even after an interrupt. Otherwise it would be unknown whether it
			// was created.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.RequestTimeout)
			defer cancel()
			spec := f.spec(n.name)
			spec.NodeUID = n.uid
			spec.LeaseRenewedAt = n.renewed
			spec.RequestedBy = self
			if r, err := createRequest(ctx, c, spec); err != nil {
				confirmations[i].err = explainUnknownOutcome(err)
			} else {
				confirmations[i].request = r.Name
			}
		})
	}
	wg.Wait()
	return confirmations, nil
}

// explainUnknownOutcome adds advice to an error that leaves open whether the request was created.
func explainUnknownOutcome(err error) error {
	switch apierrors.ReasonForError(err) {
	case metav1.StatusReasonUnknown, metav1.StatusReasonTimeout:
		return fmt.Errorf("%w; the request may still have been created, so check with kubectl get fencingrequests", err)
	}
	return err
}

// awaitResponses prints each response as it arrives, then the requests that are still pending.
func awaitResponses(ctx context.Context, c *cli.Cluster, confirmations []confirmation, timeout time.Duration, out io.Writer) (n tally) {
	for _, w := range confirmations {
		if w.request != "" {
			n.pending++
			continue
		}
		n.notSubmitted++
		if w.err != nil { // nil if the user interrupted the command
			cli.Printf(out, "%s: not submitted: %v\n", w.node, w.err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var last error
	for n.pending > 0 && ctx.Err() == nil {
		requests, err := listConfirmations(ctx, c)
		if ctx.Err() == nil {
			last = err
		}
		n.record(requests, confirmations, out)
		if n.pending == 0 {
			break
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	for _, w := range confirmations {
		if w.request != "" && !w.responded {
			fmt.Fprintf(out, "%s: no response: request %s is still pending, and can be granted for 15 minutes\n", w.node, w.request)
		}
	}
	if last != nil {
		cli.Printf(out, "cannot read the responses: %v\n", last)
	}
	return n
}

// record prints and counts the new responses.
func (t *tally) record(requests []*v1alpha1.FencingRequest, confirmations []confirmation, out io.Writer) {
	responses := map[string]v1alpha1.FencingRequestStatus{}
	for _, r := range requests {
		responses[r.Name] = r.Status
	}
	for i := range confirmations {
		w := &confirmations[i]
		a := responses[w.request]
		if w.responded || a.Answer == "" {
			continue
		}
		w.responded = true
		t.pending--
		cli.Printf(out, "%s: %s: %s\n", w.node, strings.ToLower(a.Answer), cli.Printable(a.Message))
		if a.Answer == v1alpha1.RequestGranted {
			t.granted++
		} else {
			t.refused++
		}
	}
}

// listConfirmations returns all ConfirmOff requests with one list call, regardless of the number of
// nodes.
func listConfirmations(ctx context.Context, c *cli.Cluster) ([]*v1alpha1.FencingRequest, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	found, err := kube.NewRequestClient(c.Dynamic).Select(ctx, "spec.action="+confirmOff)
	_, err = kube.SplitUnreadable(err)
	return found, err
}
