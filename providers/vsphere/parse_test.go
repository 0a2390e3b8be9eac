package vsphere

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

func TestPage(t *testing.T) {
	defaults, err := parseOptions(nil)
	if err != nil {
		t.Fatal(err)
	}
	providertest.Page(t, name, defaults)
}

func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, types.VirtualMachinePowerState("").Values()...)
	providertest.States(t, name, types.VirtualMachineConnectionState("").Values()...)
	providertest.States(t, name, types.HostSystemConnectionState("").Values()...)
}

// TestPower covers every power state that vCenter documents, and every connection state of the machine and its host.
func TestPower(t *testing.T) {
	for _, c := range []struct {
		state, connection, host string
		doing                   string
		want                    fencing.PowerState
	}{
		{"poweredOn", "connected", "connected", "", fencing.On},
		{"poweredOn", "connected", "connected", "VirtualMachine.powerOff", fencing.PoweringOff},
		{"poweredOn", "connected", "connected", "VirtualMachine.suspend", fencing.On},
		{"poweredOff", "connected", "connected", "", fencing.Off},
		{"poweredOff", "connected", "connected", "VirtualMachine.relocate", fencing.Off},
		{"poweredOff", "connected", "connected", "VirtualMachine.powerOn", fencing.PoweringOn},
		{"poweredOn", "connected", "connected", "VirtualMachine.reset", fencing.PoweringOn},
		{"poweredOff", "connected", "connected", "VirtualMachine.reset", fencing.PoweringOn},
		{"poweredOff", "connected", "connected", "vm.Snapshot.revert", fencing.PoweringOn},
		{"suspended", "connected", "connected", "", fencing.Suspended},
		{"", "connected", "connected", "", fencing.Unknown},
		{"PoweredOff", "connected", "connected", "", fencing.Unknown},
		{"poweredOffCold", "connected", "connected", "", fencing.Unknown},
		{"poweredOff", "disconnected", "connected", "", fencing.Unknown},
		{"poweredOff", "orphaned", "connected", "", fencing.Unknown},
		{"poweredOff", "inaccessible", "connected", "", fencing.Unknown},
		{"poweredOff", "invalid", "connected", "", fencing.Unknown},
		{"poweredOff", "", "connected", "", fencing.Unknown},
		{"poweredOff", "connected", "disconnected", "", fencing.Unknown},
		{"poweredOff", "connected", "notResponding", "", fencing.Unknown},
		{"poweredOff", "connected", "", "", fencing.Unknown},
		{"poweredOff", "connected", "tomorrow", "", fencing.Unknown},
	} {
		v := vm{
			state: types.VirtualMachinePowerState(c.state), connection: types.VirtualMachineConnectionState(c.connection),
			host: host{connection: types.HostSystemConnectionState(c.host)}, matches: 1, activeTasks: []string{"VirtualMachine.createSnapshot", c.doing},
		}
		got, err := v.power()
		if got != c.want || (err != nil) != (c.want == fencing.Unknown) {
			t.Errorf("%+v: got %s, %v; want %s, with an error only if Unknown", c, got, err, c.want)
		}
	}
	for _, known := range types.VirtualMachinePowerState("").Values() {
		v := vm{state: known, connection: "connected", host: host{connection: "connected"}}
		if got, err := v.power(); got == fencing.Unknown {
			t.Errorf("the SDK knows the state %q, and this driver does not: %v", known, err)
		}
	}
}

// TestReplicaDisappears covers a replica that disappears between two requests, so that its state is unknown.
func TestReplicaDisappears(t *testing.T) {
	off := vm{state: "poweredOff", connection: "connected", host: host{connection: "connected"}}
	off.replicas = []vm{off, {name: "vm-7"}}
	if got, err := off.power(); got != fencing.Unknown || providers.KindOf(err) != fencing.Ambiguous {
		t.Errorf("got %s, %v; want Unknown and Ambiguous", got, err)
	}
}

// TestParseObjects checks that properties that are missing or have the wrong type lead to Unknown.
func TestParseObjects(t *testing.T) {
	ref := types.ManagedObjectReference{Type: "VirtualMachine", Value: "vm-1"}
	for _, val := range []any{nil, 1, "poweredOff", types.ManagedObjectReference{}, []string{"poweredOff"}} {
		o := types.ObjectContent{Obj: ref}
		for _, p := range []string{pName, pUUID, pPower, pClean, pFailover, pConnection, pHost, pBooted, pProtection, pTasks} {
			o.PropSet = append(o.PropSet, types.DynamicProperty{Name: p, Val: val})
		}
		v, ok := parseObjects([]types.ObjectContent{o, {Obj: types.ManagedObjectReference{Type: "Folder"}}}).machines[ref]
		if power, err := v.power(); !ok || power != fencing.Unknown || err == nil {
			t.Errorf("property value %v: got %+v, want a machine that reads Unknown", val, v)
		}
	}
}

func TestParseAddress(t *testing.T) {
	for address, want := range map[string]string{
		"vcenter.example.com":                "vcenter.example.com:443",
		"vcenter.example.com:8443":           "vcenter.example.com:8443",
		"https://vcenter.example.com":        "vcenter.example.com:443",
		"https://vcenter.example.com/sdk":    "vcenter.example.com:443",
		"10.0.0.1":                           "10.0.0.1:443",
		"2001:db8::1":                        "[2001:db8::1]:443",
		"[2001:db8::1]:8443":                 "[2001:db8::1]:8443",
		"":                                   "invalid host",
		"http://vcenter.example.com":         "https://",
		"https://user:secret@vcenter":        "contains credentials",
		"https://vcenter.example.com/ui":     "a path, query or fragment",
		"https://vcenter.example.com?secret": "a path, query or fragment",
		"vcenter.example.com:":               "invalid port",
		"vcenter.example.com:99999":          "invalid port",
		"vcenter example":                    "address",
		"vsphere://420e3f74":                 "spec.providerID",
	} {
		got, err := parseAddress(address)
		if err == nil && got != want || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("parseAddress(%q) = %q, %v; want %q", address, got, err, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		``: "", `{"keepSession": "0s"}`: "", `{"keepSession": "10m"}`: "",
		`{"keepSession": "11m"}`: "options.keepSession", `{"keepSession": "-1s"}`: "options.keepSession",
		`{"keepSession": 60}`: "options", `{"keepSesion": "1m"}`: "keepSesion", `{} {}`: "more than one",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("options %s: got error %v, want %q", text, err, want)
		}
	}
	if _, err := New(providers.Settings{Name: "x", TLS: providers.TLS{CA: []byte("x")}, Now: time.Now}); err == nil {
		t.Error("a CA without a certificate is accepted")
	}
}

// TestFaultProblem checks the failure kind of each fault. govmomi returns faults both as values and as pointers.
func TestFaultProblem(t *testing.T) {
	for _, c := range []struct {
		fault    any
		kind     fencing.FailureKind
		wantText string
	}{
		{types.InvalidLogin{}, fencing.Unauthorized, "InvalidLogin"},
		{&types.NoPermission{PrivilegeId: privilegeOff}, fencing.Forbidden, privilegeOff},
		{types.NoPermission{PrivilegeId: privilegeOff}, fencing.Forbidden, privilegeOff},
		{types.TaskInProgress{}, fencing.Busy, ""},
		{&types.HostNotConnected{}, fencing.Unreachable, ""},
		{types.ManagedObjectNotFound{}, fencing.NotFound, "Not found does not mean powered off"},
		{types.InvalidPowerState{}, fencing.Failed, "InvalidPowerState"},
		{nil, fencing.Failed, "It holds"},
	} {
		p := faultProblem("Call", c.fault, "It holds hunter2.", "hunter2")
		if p.Kind != c.kind || p.Code == transportFailure || p.Code == "" || !strings.Contains(p.Text, c.wantText) || strings.Contains(p.Text, "hunter2") {
			t.Errorf("%T: got %s, want %s with a fault code, %q and no secret in %q", c.fault, p.Kind, c.kind, c.wantText, p.Text)
		}
	}
	if p := explain("Call", errors.New("x hunter2"), "hunter2"); p.Kind != fencing.Malformed || strings.Contains(p.Text, "hunter2") {
		t.Errorf("got %s (%s), want Malformed without the secret", p.Kind, p.Text)
	}
}
