package scenario

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// Kubernetes' times before it lets go of a silent node by itself.
const (
	toleration  = 5 * time.Minute
	unmountWait = 6 * time.Minute
)

// keeper is the pod that uses the node's volume.
type volumePod struct {
	gone     bool // its Pod object is
	crashing bool // none of its containers was running when the node fell silent
	deleted  time.Time
}

// volumes are what is attached, and who needs it.
func (w *World) volumes() []fencing.Volume {
	if w.attached != nil {
		return w.observedVolumes()
	}
	var all []fencing.Volume
	for _, name := range w.work.Attachments {
		v := fencing.Volume{Name: name}
		if !w.volumePod.gone {
			v.Users = []fencing.VolumeUser{{Pod: "db-0", Running: !w.volumePod.crashing, DeletedAt: w.volumePod.deleted, Tolerates: toleration}}
		}
		all = append(all, v)
	}
	return all
}

// watchTolerations is the taint eviction controller: it deletes the pods of a node
// that has not been Ready for as long as they tolerate.
func (w *World) watchTolerations() {
	generation := w.machine.kubelet
	w.at(w.now.Add(toleration), "toleration", func(w *World) bool { return w.machine.kubelet == generation }, func(w *World) {
		if w.node.NotReady() && w.volumePod.deleted.IsZero() && !w.volumePod.gone {
			w.volumePod.deleted = w.now
			w.evict()
			w.scheduleForceDetach()
			w.reconcile()
		}
	})
}

// letGo is the attach-detach controller: it detaches what no pod has needed for its
// time, whatever the machine does.
func (w *World) scheduleForceDetach() {
	if !w.volumePod.gone && !w.volumePod.crashing || len(w.work.Attachments) == 0 {
		return
	}
	names := slices.Clone(w.work.Attachments)
	w.at(w.now.Add(unmountWait), "unmount", nil, func(w *World) {
		if w.node.NotReady() && slices.Equal(names, w.work.Attachments) {
			w.printf("node    Kubernetes detaches %s without proof", names[0])
			w.checkDetach()
			w.work.Attachments = nil
			w.reconcile()
		}
	})
}
