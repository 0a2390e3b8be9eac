package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// Watchdog is what the watchdog driver reads instead of a power state.
type Watchdog struct {
	// Why the machine's watchdog cannot provide proof.
	// +optional
	Uncovered string `json:"uncovered,omitempty"`
	// ID of the boot in which the agent last renewed its Lease.
	// +optional
	BootID string `json:"bootID,omitempty"`
	// When the agent last renewed its Lease, by the machine's clock.
	// +optional
	RenewedAt *metav1.MicroTime `json:"renewedAt,omitempty"`
	// Longest time that the boot can continue after the agent was last permitted to feed the watchdog.
	// +optional
	Bound *metav1.Duration `json:"bound,omitempty"`
	// How long nodefence has seen no renewal.
	// +optional
	Silent *metav1.Duration `json:"silent,omitempty"`
	// Time by which the boot had certainly ended. Absent until that is proved.
	// +optional
	EndedBy *metav1.MicroTime `json:"endedBy,omitempty"`
}

func fromWatchdog(w fencing.Watchdog) *Watchdog {
	if w == (fencing.Watchdog{}) {
		return nil
	}
	return &Watchdog{Uncovered: w.Uncovered, BootID: w.BootID, RenewedAt: micro(w.RenewedAt), Bound: optionalDuration(w.Bound), Silent: optionalDuration(w.Silent), EndedBy: micro(w.EndedBy)}
}

func (w *Watchdog) read() fencing.Watchdog {
	if w == nil {
		return fencing.Watchdog{}
	}
	return fencing.Watchdog{Uncovered: w.Uncovered, BootID: w.BootID, RenewedAt: timeOf(w.RenewedAt), Bound: durationOf(w.Bound), Silent: durationOf(w.Silent), EndedBy: timeOf(w.EndedBy)}
}

// Said is like fencing.Reading.Said.
func (r *Reading) Said() string {
	if r.Watchdog == nil {
		return r.Power
	}
	return fencing.Reading{Watchdog: r.Watchdog.read()}.Summary()
}
