package election

import (
	"context"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
)

type failingLeases struct {
	typedcoordinationv1.LeaseInterface
	err error
}

func (f failingLeases) Get(context.Context, string, metav1.GetOptions) (*coordinationv1.Lease, error) {
	return nil, f.err
}

// Confirm guards writes to other objects. If its NotFound reached their callers, a missing Lease would look like a deleted
// FencingMachine, and the machine's recorded identity would be discarded.
func TestConfirmHidesTheStatusOfItsOwnRead(t *testing.T) {
	leases := coordinationv1.Resource("leases")
	for _, cause := range []error{
		apierrors.NewNotFound(leases, "nodefence"), apierrors.NewForbidden(leases, "nodefence", context.Canceled), apierrors.NewConflict(leases, "nodefence", context.Canceled),
	} {
		err := (&Election{client: failingLeases{err: cause}}).Confirm(t.Context())
		if err == nil || apierrors.ReasonForError(err) != metav1.StatusReasonUnknown {
			t.Errorf("%v became %v, with the status %q", cause, err, apierrors.ReasonForError(err))
		}
	}
}
