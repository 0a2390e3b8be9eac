package main

import (
	"context"
	"fmt"
	"io"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/election"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// The values of controllerStatus.State.
const (
	controllerRunning    = "Running"
	controllerNotRunning = "NotRunning"
	controllerUnknown    = "Unknown"
)

// controllerStatus records whether a controller holds the leader Lease.
type controllerStatus struct {
	State   string `json:"state"`
	Message string `json:"message"`
}

// leaderOf returns the status that a leader Lease implies. The zero spec stands for a Lease that does not exist.
func leaderOf(spec coordinationv1.LeaseSpec, now time.Time) controllerStatus {
	holder := providers.CleanRaw(ptr.Deref(spec.HolderIdentity, ""))
	renewed := ptr.Deref(spec.RenewTime, metav1.MicroTime{}).Time
	switch {
	case holder == "" || renewed.IsZero():
		return controllerStatus{controllerNotRunning, "no controller is the leader"}
	case now.Sub(renewed) > time.Duration(ptr.Deref(spec.LeaseDurationSeconds, 0))*time.Second:
		return controllerStatus{controllerNotRunning, fmt.Sprintf("no controller is the leader (%s last renewed the Lease at %s)", holder, renewed.UTC().Format(time.RFC3339))}
	}
	return controllerStatus{controllerRunning, holder + " is the leader"}
}

// readController finds the leader Lease by name in all namespaces, because the caller may not know where nodefence runs.
// A failure is part of the result, because the rest of the status is still useful.
func readController(ctx context.Context, leases typedcoordinationv1.LeasesGetter) controllerStatus {
	name := election.DefaultSettings().Name
	found, err := leases.Leases("").List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, name).String()})
	switch {
	case apierrors.IsForbidden(err):
		return controllerStatus{controllerUnknown, "you are not allowed to list the Lease " + name + " in all namespaces"}
	case err != nil:
		return controllerStatus{controllerUnknown, providers.CleanRaw(err.Error())}
	}
	now := time.Now()
	status := leaderOf(coordinationv1.LeaseSpec{}, now)
	for i := range found.Items {
		l := &found.Items[i]
		// Leases in these two namespaces are named after nodes, and a node may have any name.
		if l.Name != name || l.Namespace == corev1.NamespaceNodeLease || l.Namespace == protocol.Namespace {
			continue
		}
		if status = leaderOf(l.Spec, now); status.State == controllerRunning {
			break
		}
	}
	return status
}

// warning returns the text that precedes a status when no controller is running, or nothing.
func (c controllerStatus) warning() inspect.Page {
	if c.State != controllerNotRunning {
		return nil
	}
	return inspect.Page{{Title: "No controller is running", Text: []string{
		"According to the leader Lease, " + c.Message + ".",
		"nodefence fences no nodes until a controller is running, and the status below may be out of date.",
		"Check the controller's pods: kubectl get pods -A -l app.kubernetes.io/name=nodefence",
	}}}
}

// clusterStatus is the output of the status command.
type clusterStatus struct {
	Controller controllerStatus `json:"controller"`
	inspect.Status
}

// showStatus writes the status of the cluster, starting with a warning if no controller is running.
func (f *viewFlags) showStatus(out io.Writer, c inspect.Cluster, controller controllerStatus) error {
	s := c.Status()
	page := append(controller.warning(), s.Page(c.Now)...)
	if controller.State == controllerUnknown {
		page = append(page, inspect.Part{Text: []string{"Cannot determine whether a controller is running: " + controller.Message + "."}})
	}
	return f.show(out, page, clusterStatus{controller, s})
}

// status implements the status command without --watch.
func (f *ownerFlags) status(ctx context.Context, out, errs io.Writer) error {
	if f.forOwners() {
		o, err := f.outages(ctx, errs)
		if err != nil {
			return err
		}
		return f.show(out, append(f.controllerWarning(ctx), o.StatusPage()...), o)
	}
	var controller controllerStatus
	c, err := f.look(ctx, errs, func(cl *cluster, ctx context.Context) (snapshot, error) {
		s, err := cl.readPresent(ctx)
		if err == nil {
			controller = readController(ctx, cl.api.coordination)
		}
		return s, err
	})
	if err != nil {
		return err
	}
	return f.showStatus(out, c, controller)
}

// controllerWarning returns the warning for the status of one namespace, if the API server confirms that no controller is
// running. With --server, the API server is not contacted.
func (f *ownerFlags) controllerWarning(ctx context.Context) inspect.Page {
	if f.page.address != "" || structured(f.output) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	cl, err := connectAs(ctx, &f.access)
	if err != nil {
		return nil
	}
	return readController(ctx, cl.api.coordination).warning()
}
