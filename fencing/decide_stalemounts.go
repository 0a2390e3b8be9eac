package fencing

// The taint makes Kubernetes detach volumes without an unmount. If the machine was running after all, its kubelet still has those
// mounts, and would give them to the next pod that uses the volumes (kubernetes/kubernetes#119273). Only a reboot clears them (S10).

// trackVolumes records whether the taint had volumes to detach, and whether all of them have gone.
func (d *decider) trackVolumes() {
	t, w := &d.c.Taint, &d.o.Workloads
	switch {
	case !w.Known, d.newBoot(), d.c.State != Tainting && !d.ourTaint():
	case len(w.Attachments) > 0:
		t.HadVolumes = true
	case t.HadVolumes && d.ourTaint():
		t.VolumesTaken = true
	}
}

// oldBootHadVolumes reports whether the node still runs a boot from which the taint may have detached volumes.
func (d *decider) oldBootHadVolumes() bool {
	return d.c.Taint.HadVolumes && d.c.boot() != "" && d.c.boot() == d.o.Node.BootID
}

// hasStaleMounts reports whether that boot has lost all its volumes, so that the taint must stay. If some are still attached, the
// taint must go instead, or Kubernetes would detach those too.
func (d *decider) hasStaleMounts() bool { return d.c.Taint.VolumesTaken && d.oldBootHadVolumes() }

const staleMounts = "the node's volumes were detached while it was running, so the taint stays until you restart the machine"
