package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// BootWait times the wait before a power-off, in which the machine may be booting.
type BootWait struct {
	// When the current wait started. It starts again after a restart, an outage or a pause.
	// +optional
	From *metav1.MicroTime `json:"from,omitempty"`
	// How long the machine was seen on in earlier waits.
	// +optional
	Spent *metav1.Duration `json:"spent,omitempty"`
	// Time since which no reading has shown the machine on.
	// +optional
	UnseenSince *metav1.MicroTime `json:"unseenSince,omitempty"`
	// True while too many nodes are unresponsive.
	// +optional
	Storm bool `json:"storm,omitempty"`
	// True while the node is paused.
	// +optional
	Paused bool `json:"paused,omitempty"`
	// True if the current wait followed an outage or a pause.
	// +optional
	Resumed bool `json:"resumed,omitempty"`
	// True if a completed drain has announced the reboot.
	// +optional
	Drained bool `json:"drained,omitempty"`
	// True if Kubernetes has force-detached a volume that the drain left behind.
	// +optional
	Detached bool `json:"detached,omitempty"`
	// Why powerOff.whenSilent cannot skip the wait.
	// +optional
	FullWait string `json:"fullWait,omitempty"`
	// Why powerOff.whenBroken cannot shorten the wait for a dead kubelet.
	// +optional
	NotBroken string `json:"notBroken,omitempty"`
	// True if the wait was reported because automatic power-offs had reached their hourly limit.
	// +optional
	Limited bool `json:"limited,omitempty"`
	// When nodefence last expected to power the machine off.
	// +optional
	PowerOffAt *metav1.MicroTime `json:"powerOffAt,omitempty"`
}

func fromBootWait(b fencing.BootWait) *BootWait {
	if b == (fencing.BootWait{}) {
		return nil
	}
	return &BootWait{From: micro(b.From), Spent: optionalDuration(b.Spent), UnseenSince: micro(b.UnseenSince),
		Storm: b.Storm, Paused: b.Paused, Resumed: b.Resumed, Drained: b.Drained, Detached: b.Detached, FullWait: b.FullWait, NotBroken: b.NotBroken, Limited: b.Limited, PowerOffAt: micro(b.PowerOffAt)}
}

func (b *BootWait) toBootWait() fencing.BootWait {
	if b == nil {
		return fencing.BootWait{}
	}
	return fencing.BootWait{From: timeOf(b.From), Spent: durationOf(b.Spent), UnseenSince: timeOf(b.UnseenSince),
		Storm: b.Storm, Paused: b.Paused, Resumed: b.Resumed, Drained: b.Drained, Detached: b.Detached, FullWait: b.FullWait, NotBroken: b.NotBroken, Limited: b.Limited, PowerOffAt: timeOf(b.PowerOffAt)}
}
