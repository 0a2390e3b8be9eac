package kubevirt

const (
	// launcherLabel selects the pods that run QEMU, and domainAnnotation has their machine's name.
	// A migrating machine has two.
	launcherLabel    = "kubevirt.io=virt-launcher"
	domainAnnotation = "kubevirt.io/domain"
)

// launcher is a virt-launcher pod.
type launcher struct {
	Metadata struct {
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
	Status struct {
		Phase      string `json:"phase"`
		Containers []struct {
			State struct {
				Running map[string]any `json:"running"`
			} `json:"state"`
		} `json:"containerStatuses"`
	} `json:"status"`
}

// terminated reports whether all containers have stopped. The phase is not enough: the control
// plane sets Failed on an abandoned pod without changing the container statuses.
func (l launcher) terminated() bool {
	if l.Status.Phase != "Succeeded" && l.Status.Phase != "Failed" {
		return false
	}
	for _, c := range l.Status.Containers {
		if c.State.Running != nil {
			return false
		}
	}
	return true
}
