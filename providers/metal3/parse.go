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

// host is a BareMetalHost, as far as it counts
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

// The annotations that count.
const (
	paused   = "baremetalhost.metal3.io/paused"
	detached = "baremetalhost.metal3.io/detached"
	// reboot asks for a power-off; the operator removes it when it has seen the host off.
	// With a suffix, the host is held off for as long as it is there
	// (https://book.metal3.io/bmo/reboot_annotation).
	reboot = "reboot.metal3.io"
	hard   = `{"mode":"hard"}`
)

// monitored are the provisioning states in which the operator compares the host's power with
// spec.online again and again
// (https://github.com/metal3-io/baremetal-operator/blob/main/docs/baremetalhost-states.md). In
// others it provisions or cleans the host, and switches it as it needs to.
var monitored = map[string]bool{"provisioned": true, "externally provisioned": true, "available": true, "ready": true}

// identity names the host with the Machine that it serves, and the hardware.
func (h host) identity(at kubeapi.Name) fencing.Identity {
	id := fencing.Identity{InstanceID: at.String(), Serial: h.Status.Hardware.SystemVendor.SerialNumber}
	switch c := h.Spec.ConsumerRef; {
	case c == nil:
	case c.Kind == "Metal3Machine":
		id.InstanceID += "/" + c.Name
	case c.Kind == "Machine" && strings.HasPrefix(c.APIVersion, "machine.openshift.io/"):
		id.InstanceID += "/" + h.Metadata.UID // OpenShift's provider IDs do not name the Machine
	default:
		id.InstanceID = "" // whose it is, another kind of object knows
	}
	return id
}

// power says what the host's record means. It is a record: the operator looks at the host's
// power every minute, and writes only what has changed. So Off is what it says of a host that
// it also keeps off: one that it would switch on is about to come on.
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

// doubt finds why the record may be old, or the operator may not do as it is told.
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

// heldBy names who holds a provisioned host off by an annotation, or nobody.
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

// raw says in one line what counted.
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

// change gives the fields to write so that the operator powers the host off or on, or none
// when it is so already.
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
		// Also when it is off already: then the operator looks once more, and removes it.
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

// lease is the operator's sign of life.
type lease struct {
	Spec struct {
		HolderIdentity string `json:"holderIdentity"`
		RenewTime      string `json:"renewTime"`
	} `json:"spec"`
}

// silentFor is how long the operator may go without a sign: it gives one every few seconds,
// and its clock may differ from ours.
const maxLeaseAge = time.Minute

// stale tells whether the operator is silent, so that nobody keeps the host's record.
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
