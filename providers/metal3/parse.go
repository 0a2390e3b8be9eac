package metal3

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/kubeapi"
)

var errLease = errors.New("options.operatorLease: must be the NAMESPACE/NAME of the Lease that the baremetal-operator renews")

// host is the relevant part of a BareMetalHost
// (https://github.com/metal3-io/baremetal-operator/blob/main/docs/api.md).
type host struct {
	Metadata struct {
		UID             string            `json:"uid"`
		Annotations     map[string]string `json:"annotations"`
		ResourceVersion string            `json:"resourceVersion"`
	} `json:"metadata"`
	Spec struct {
		Online          bool `json:"online"`
		DisablePowerOff bool `json:"disablePowerOff"`
		ConsumerRef     *struct {
			APIVersion string `json:"apiVersion"`
			Kind       string `json:"kind"`
			Name       string `json:"name"`
		} `json:"consumerRef"`
	} `json:"spec"`
	Status struct {
		PoweredOn         *bool  `json:"poweredOn"`
		OperationalStatus string `json:"operationalStatus"`
		ErrorType         string `json:"errorType"`
		ErrorMessage      string `json:"errorMessage"`
		Provisioning      struct {
			State string `json:"state"`
		} `json:"provisioning"`
		Hardware struct {
			SystemVendor struct {
				SerialNumber string `json:"serialNumber"`
			} `json:"systemVendor"`
		} `json:"hardware"`
		Conditions []struct {
			Type    string `json:"type"`
			Status  string `json:"status"`
			Reason  string `json:"reason"`
			Message string `json:"message"`
		} `json:"conditions"`
	} `json:"status"`
}

// Annotations of a BareMetalHost.
const (
	paused   = "baremetalhost.metal3.io/paused"
	detached = "baremetalhost.metal3.io/detached"
	// reboot requests a power-off, and the operator removes it once the host is off. With a suffix,
	// it keeps the host off until its owner removes it
	// (https://book.metal3.io/bmo/reboot_annotation).
	reboot = "reboot.metal3.io"
	hard   = `{"mode":"hard"}`
	// keepOff is nodefence's annotation for that purpose.
	keepOff = reboot + "/nodefence"
)

// metal3Machine is the kind of a host's consumer under Cluster API.
const metal3Machine = "Metal3Machine"

// monitored are the provisioning states in which the operator enforces spec.online. In other states
// it switches the power as provisioning requires
// (https://github.com/metal3-io/baremetal-operator/blob/main/docs/baremetalhost-states.md).
var monitored = map[string]bool{"provisioned": true, "externally provisioned": true, "available": true, "ready": true}

// identity returns the host's name, consumer and serial number.
func (h host) identity(at kubeapi.Name) fencing.Identity {
	id := fencing.Identity{InstanceID: at.String(), Serial: h.Status.Hardware.SystemVendor.SerialNumber}
	switch c := h.Spec.ConsumerRef; {
	case c == nil:
	case c.Kind == metal3Machine:
		id.InstanceID += "/" + c.Name
	case c.Kind == "Machine" && strings.HasPrefix(c.APIVersion, "machine.openshift.io/"):
		id.InstanceID += "/" + h.Metadata.UID // OpenShift's provider IDs do not name the Machine
	default:
		id.InstanceID = "" // an unknown kind of consumer
	}
	return id
}

// power returns the power state. The operator polls only once a minute, so a host counts as Off
// only if the operator also keeps it off.
func (h host) power() (fencing.PowerState, *providers.Problem) {
	if doubt := h.checkStatus(); doubt != nil {
		return fencing.Unknown, doubt
	}
	_, pending := h.Metadata.Annotations[reboot]
	off := !h.Spec.Online || len(h.keptOffBy()) > 0
	switch on := *h.Status.PoweredOn; {
	case on && (off || pending), off && pending:
		return fencing.PoweringOff, nil
	case on:
		return fencing.On, nil
	case off:
		return fencing.Off, nil
	}
	return fencing.PoweringOn, nil
}

// checkStatus returns why the status may be stale or the operator may ignore a command, or nil.
func (h host) checkStatus() *providers.Problem {
	s := h.Status
	_, isPaused := h.Metadata.Annotations[paused]
	_, isDetached := h.Metadata.Annotations[detached]
	_, pending := h.Metadata.Annotations[reboot]
	switch {
	case isPaused:
		return providers.Problemf(fencing.Failed, "the host is paused (annotation %s), so its status is stale", paused)
	case isDetached, s.OperationalStatus == "detached":
		return providers.Problemf(fencing.Failed, "the host is detached (annotation %s), so the baremetal-operator does not monitor it", detached)
	case pending && s.ErrorType == "power management error":
		return providers.Problemf(fencing.Failed, "a power-off has failed, and the baremetal-operator will retry it even if the node recovers (to cancel it, see docs/providers/metal3.md): %s", s.ErrorMessage)
	case s.OperationalStatus == "error", s.ErrorType != "":
		return providers.Problemf(fencing.Failed, "the baremetal-operator reports an error for the host: %s: %s", cmp.Or(s.ErrorType, "error"), s.ErrorMessage)
	case s.OperationalStatus != "OK":
		return providers.Problemf(fencing.Failed, "the host's operational status is %q; its power state is reliable only when that is OK", s.OperationalStatus)
	case !monitored[s.Provisioning.State]:
		return providers.Problemf(fencing.Failed, "the host is %q: it is not running a node, and the baremetal-operator may power it on or off at any time", s.Provisioning.State)
	case s.PoweredOn == nil:
		return providers.Problemf(fencing.Malformed, "the host has no status.poweredOn")
	case !*s.PoweredOn && h.Spec.DisablePowerOff:
		return providers.Problemf(fencing.Failed, "the host is reported as off, but has spec.disablePowerOff, so the baremetal-operator only restarts it")
	}
	for _, c := range s.Conditions {
		if c.Type == "Manageable" && c.Status != "True" {
			return providers.Problemf(fencing.Failed, "the baremetal-operator cannot manage the host: %s", strings.TrimSuffix(c.Reason+": "+c.Message, ": "))
		}
	}
	return nil
}

// provisioned reports whether the host is in a state in which the operator obeys reboot annotations.
func (h host) provisioned() bool {
	return strings.HasSuffix(h.Status.Provisioning.State, "provisioned")
}

// keptOffBy returns the sorted reboot annotations that keep the host off.
func (h host) keptOffBy() (annotations []string) {
	for a := range h.Metadata.Annotations {
		if h.provisioned() && strings.HasPrefix(a, reboot+"/") {
			annotations = append(annotations, a)
		}
	}
	slices.Sort(annotations)
	return annotations
}

// raw summarizes the host in one line.
func (h host) raw() string {
	on := "missing"
	if h.Status.PoweredOn != nil {
		on = fmt.Sprint(*h.Status.PoweredOn)
	}
	words := fmt.Sprintf("poweredOn %s, online %t, %s, %s", on, h.Spec.Online, h.Status.OperationalStatus, h.Status.Provisioning.State)
	if annotations := h.keptOffBy(); len(annotations) > 0 {
		words += ", kept off by the annotation " + strings.Join(annotations, " and ")
	}
	return words
}

// powerPatch returns the patch that powers the host off or on, or nil if none is needed. It returns
// a patch and an error if a power-on can only remove nodefence's own annotation.
func (h host) powerPatch(m kubeapi.Machine, on bool) (map[string]any, error) {
	power, _ := h.power()
	switch {
	case h.identity(m.Name) != m.Identity:
		return nil, providers.Refusedf(fencing.WrongMachine, "nothing was sent: the host has just been assigned to another machine")
	case on:
		return h.powerOnPatch()
	case h.Spec.DisablePowerOff:
		return nil, providers.Refusedf(fencing.Failed, "nothing was sent: the host has spec.disablePowerOff, and would only be restarted")
	case power == fencing.PoweringOn:
		// The operator would take its record for the result, and report the starting host as off until its next poll.
		return nil, providers.Refusedf(fencing.Busy, "nothing was sent: the baremetal-operator is powering the host on")
	}
	return h.powerOffPatch(), nil
}

// powerOffPatch keeps the host off by one means only, so that a user has one change to undo.
//
// Cluster API Provider Metal3 sets spec.online to true whenever the host changes (setHostSpec in its
// baremetal/metal3machine_manager.go), so its hosts need the annotation. Other hosts do not get it,
// because it would outlast their reprovisioning.
func (h host) powerOffPatch() map[string]any {
	// If the host is already off, this makes the operator check again and remove the annotation.
	annotations := map[string]any{reboot: hard}
	fields := h.annotationPatch(annotations)
	if c := h.Spec.ConsumerRef; c != nil && c.Kind == metal3Machine && h.provisioned() {
		annotations[keepOff] = hard
	} else {
		fields["spec"] = map[string]any{"online": false}
	}
	return fields
}

func (h host) powerOnPatch() (map[string]any, error) {
	_, ours := h.Metadata.Annotations[keepOff]
	others := slices.DeleteFunc(h.keptOffBy(), func(a string) bool { return a == keepOff })
	switch {
	case len(others) > 0 && ours:
		// The other client expects the host to start when it removes its annotation.
		return h.annotationPatch(map[string]any{keepOff: nil}),
			providers.Refusedf(fencing.Failed, "nodefence removed its annotation, but another client is keeping the host off with the annotation %s", others[0])
	case len(others) > 0:
		return nil, providers.Refusedf(fencing.Failed, "nothing was sent: another client is keeping the host off with the annotation %s", others[0])
	case h.Spec.Online && !ours:
		return nil, nil
	}
	annotations := map[string]any{reboot: nil}
	if ours {
		annotations[keepOff] = nil
	}
	fields := h.annotationPatch(annotations)
	fields["spec"] = map[string]any{"online": true}
	return fields, nil
}

// annotationPatch returns a merge patch that applies only to this version of the host.
func (h host) annotationPatch(annotations map[string]any) map[string]any {
	return map[string]any{"metadata": map[string]any{"resourceVersion": h.Metadata.ResourceVersion, "annotations": annotations}}
}

// lease is the operator's leader election Lease.
type lease struct {
	Spec struct {
		HolderIdentity string `json:"holderIdentity"`
		RenewTime      string `json:"renewTime"`
	} `json:"spec"`
}

// maxLeaseAge allows for clock skew. The operator renews every few seconds.
const maxLeaseAge = time.Minute

// stale returns a Problem unless the operator has recently renewed the Lease.
func (l lease) stale(at kubeapi.Name, now time.Time) *providers.Problem {
	renewed, err := time.Parse(time.RFC3339, l.Spec.RenewTime)
	switch age := now.Sub(renewed); {
	case l.Spec.HolderIdentity == "":
		return providers.Problemf(fencing.Failed, "the baremetal-operator is not running: the Lease %s has no holder", at)
	case err != nil:
		return providers.Problemf(fencing.Malformed, "the Lease %s has no renewal time", at)
	case age > maxLeaseAge:
		return providers.Problemf(fencing.Failed, "the baremetal-operator is unresponsive: it has not renewed the Lease %s for %s, so the host's status is stale", at, age.Round(time.Second))
	case age < -maxLeaseAge:
		return providers.Problemf(fencing.Failed, "the renewal time of the Lease %s is %s in the future: the clocks differ, so nodefence cannot verify that the baremetal-operator is running", at, (-age).Round(time.Second))
	}
	return nil
}
