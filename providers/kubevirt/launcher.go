package kubevirt

const (
	// launchers is the label of the pods in which QEMU runs, and domain their annotation with the
	// machine's name. While a machine moves to another node it has two.
	launcherLabel    = "kubevirt.io=virt-launcher"
	domainAnnotation = "kubevirt.io/domain"
)

// launcher is such a pod.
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

// over tells whether nothing of the pod runs any more. The phase is not enough: Kubernetes itself
// writes Failed where it gives a pod up, and then what the kubelet said of its containers stays.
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
