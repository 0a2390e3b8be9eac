package metal3

import (
	"cmp"
	"errors"
	"fmt"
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
)

// monitored are the provisioning states in which the operator enforces spec.online. In other states
// it switches the power as provisioning requires
// (https://github.com/metal3-io/baremetal-operator/blob/main/docs/baremetalhost-states.md).
var monitored = map[string]bool{"provisioned": true, "externally provisioned": true, "available": true, "ready": true}

// identity returns the host's name, consumer and serial number.
func (h host) identity(at kubeapi.Name) fencing.Identity {
	id := fencing.Identity{InstanceID: at.String(), Serial: h.Status.Hardware.SystemVendor.SerialNumber}
	switch c := h.Spec.ConsumerRef; {
	case c == nil:
	case c.Kind == "Metal3Machine":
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
	off := !h.Spec.Online || h.keptOffBy() != ""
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
	switch {
	case isPaused:
		return providers.Problemf(fencing.Failed, "the host is paused (annotation %s), so its status is stale", paused)
	case isDetached, s.OperationalStatus == "detached":
		return providers.Problemf(fencing.Failed, "the host is detached (annotation %s), so the baremetal-operator does not monitor it", detached)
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
			return providers.Problemf(fencing.Failed, "the baremetal-operator cannot manage the host: %s: %s", c.Reason, c.Message)
		}
	}
	return nil
}

// keptOffBy returns the suffix of a reboot annotation that keeps a provisioned host off, or "".
func (h host) keptOffBy() (who string) {
	if !strings.HasSuffix(h.Status.Provisioning.State, "provisioned") {
		return ""
	}
	for a := range h.Metadata.Annotations {
		if key, ok := strings.CutPrefix(a, reboot+"/"); ok && (who == "" || key < who) {
			who = key
		}
	}
	return who
}

// raw summarizes the host in one line.
func (h host) raw() string {
	on := "missing"
	if h.Status.PoweredOn != nil {
		on = fmt.Sprint(*h.Status.PoweredOn)
	}
	words := fmt.Sprintf("poweredOn %s, online %t, %s, %s", on, h.Spec.Online, h.Status.OperationalStatus, h.Status.Provisioning.State)
	if who := h.keptOffBy(); who != "" {
		words += ", kept off by the annotation " + reboot + "/" + who
	}
	return words
}

// powerPatch returns the patch that powers the host off or on, or nil if none is needed.
func (h host) powerPatch(m kubeapi.Machine, on bool) (map[string]any, error) {
	metadata := map[string]any{"resourceVersion": h.Metadata.ResourceVersion}
	fields := map[string]any{"metadata": metadata, "spec": map[string]any{"online": on}}
	if h.identity(m.Name) != m.Identity {
		return nil, providers.Refusedf(fencing.WrongMachine, "nothing was sent: the host has just been assigned to another machine")
	}
	if !on {
		if h.Spec.DisablePowerOff {
			return nil, providers.Refusedf(fencing.Failed, "nothing was sent: the host has spec.disablePowerOff, and would only be restarted")
		}
		// If the host is already off, this makes the operator check again and remove the
		// annotation.
		metadata["annotations"] = map[string]any{reboot: hard}
		return fields, nil
	}
	if who := h.keptOffBy(); who != "" {
		return nil, providers.Refusedf(fencing.Failed, "nothing was sent: another client is keeping the host off with the annotation %s/%s", reboot, who)
	}
	if h.Spec.Online {
		return nil, nil
	}
	metadata["annotations"] = map[string]any{reboot: nil}
	return fields, nil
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
