package config

// Kubernetes describes cluster settings that nodefence cannot detect.
type Kubernetes struct {
	// OutOfServiceTaint declares that kube-controller-manager runs with
	// `--feature-gates=NodeOutOfServiceVolumeDetach=true`. Kubernetes 1.24 and 1.25 ignore the out-of-service taint
	// without this gate; later versions enable it by default. Default: false.
	OutOfServiceTaint bool `json:"outOfServiceTaint,omitempty"`
}
