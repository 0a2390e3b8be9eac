package libvirt_test

import (
	"os"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
)

// surveyedPermission returns the permission to power off that the periodic check finds at a simulated hypervisor. Unless code
// is zero, it replaces the error with which the daemon answers the probe.
func surveyedPermission(t *testing.T, d *libvirthost.Daemon, hypervisor string, code uint32) fencing.Permission {
	t.Helper()
	const probe = 136
	s, err := d.ServeSSH(account)
	check(t, err)
	defer s.Close()
	s.Change(func(procedure uint32, packet []byte) []byte {
		if procedure == probe && code != 0 {
			return libvirthost.Refusal(packet, code, "refused")
		}
		return packet
	})
	m := machine(s)
	m.Address = hypervisor + "+ssh://" + s.Addr() + "/system"
	r, a := newDriver(t, "{"+knownHostsOption(d)+"}", providers.TLS{}).(providers.Surveyor).Survey(t.Context(), m, true)
	want(t, "the reading", r, fencing.On, 0, "running")
	return a.PowerOff
}

func TestAccessRulesLeaveThePermissionUnknown(t *testing.T) {
	d, err := libvirthost.SimulateAccessRules(t.Context())
	check(t, err)
	t.Cleanup(d.Close)
	check(t, d.Define("node-1", nodeUUID))
	if got := surveyedPermission(t, d, "qemu", 0); got != (fencing.Access{}).PowerOff {
		t.Errorf("got %v for an account that may only read, want unknown", got)
	}
}

func TestOnlyAProbeThatPassedTheRulesIsPermitted(t *testing.T) {
	d, err := libvirthost.Simulate(t.Context())
	check(t, err)
	t.Cleanup(d.Close)
	check(t, d.Define("node-1", nodeUUID))
	var unknown fencing.Permission
	for name, c := range map[string]struct {
		hypervisor string
		code       uint32
		want       fencing.Permission
	}{
		"QEMU rejects the format":     {"qemu", 0, fencing.Permitted},
		"Xen rejects the XML":         {"xen", 35, fencing.Permitted},
		"the test driver lacks it":    {"test", 3, fencing.Permitted},
		"another hypervisor lacks it": {"lxc", 3, unknown},
		"an internal error":           {"qemu", 1, unknown},
		"polkit fails":                {"qemu", 45, unknown},
		"the socket is read-only":     {"qemu", 29, fencing.Denied},
	} {
		if got := surveyedPermission(t, d, c.hypervisor, c.code); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// libvirt creates and deletes a domain's network ports with the caller's identity.
func TestPageListsThePermissionsForNetworkPorts(t *testing.T) {
	page, err := os.ReadFile("../../docs/providers/libvirt.md")
	check(t, err)
	for _, permission := range []string{"network.getattr", "network.read", "network-port.getattr", "network-port.read", "network-port.create", "network-port.delete"} {
		if !strings.Contains(string(page), "`"+permission+"`") {
			t.Errorf("the page's polkit permissions lack %s", permission)
		}
	}
}
