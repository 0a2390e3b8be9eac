package fencing

import "strings"

// Ref identifies a pod or a volume in a list that can have both. It is stored and shown as "pod NAME" or "volume NAME".
type Ref string

const (
	podPrefix    = "pod "
	volumePrefix = "volume "
)

// PodRef returns the reference to the pod NAMESPACE/NAME.
func PodRef(name string) Ref { return Ref(podPrefix + name) }

// VolumeRef returns the reference to a volume.
func VolumeRef(name string) Ref { return Ref(volumePrefix + name) }

// IsPod reports whether r refers to a pod.
func (r Ref) IsPod() bool { return strings.HasPrefix(string(r), podPrefix) }

// IsVolume reports whether r refers to a volume.
func (r Ref) IsVolume() bool { return strings.HasPrefix(string(r), volumePrefix) }

// Name returns the name of the pod or volume.
func (r Ref) Name() string {
	_, name, _ := strings.Cut(string(r), " ")
	return name
}
