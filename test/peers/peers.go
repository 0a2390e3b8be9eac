package peers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Prefix starts the skip message of every test that lacks a program.
const Prefix = "NOT RUN: external tool "

// packages maps executables to their Debian packages.
var packages = map[string]string{
	"amtool":                  "prometheus-alertmanager",
	"ceph":                    "ceph-common",
	"ceph-mds":                "ceph-mds",
	"ceph-mon":                "ceph-mon",
	"ceph-osd":                "ceph-osd",
	"ip":                      "iproute2",
	"chromium":                "chromium",
	"dbus-daemon":             "dbus",
	"fence_apc":               "fence-agents",
	"fence_apc_snmp":          "fence-agents",
	"fence_xenapi":            "fence-agents",
	"fence_ipmilan":           "fence-agents",
	"fence_kdump_send":        "fence-agents",
	"fence_redfish":           "fence-agents",
	"ipmi_sim":                "openipmi",
	"ipmitool":                "ipmitool",
	"libvirtd":                "libvirt-daemon",
	"nft":                     "nftables",
	"npm":                     "npm",
	"prometheus":              "prometheus",
	"prometheus-alertmanager": "prometheus-alertmanager",
	"promtool":                "prometheus",
	"python3":                 "python3-minimal",
	"qemu-system-x86_64":      "qemu-system-x86",
	"redfishtool":             "redfishtool",
	"snmpd":                   "snmpd",
	"snmpget":                 "snmp",
	"ssh":                     "openssh-client",
	"telnet":                  "telnet",
	"virsh":                   "libvirt-clients",
}

// modules maps Python modules to their Debian packages.
var modules = map[string]string{
	"cephfs":      "python3-cephfs",
	"http.server": "python3",
	"pyghmi":      "python3-pyghmi",
	"rbd":         "python3-rbd",
	"sushy":       "python3-sushy",
}

// extraDirs are searched after PATH, which often lacks them.
var extraDirs = []string{"/usr/sbin", "/sbin", "/usr/local/sbin", "/usr/libexec/fence-agents"}

// installTime bounds the wait for one installation, including the wait for other tests that
// install at the same time.
const installTime = 4 * time.Minute

// Require returns the path of an executable, or ends the test.
func Require(t testing.TB, name string) string {
	t.Helper()
	path, err := get(t.Context(), executable(name))
	if err != nil {
		missing(t, name, err)
	}
	return path
}

// Prepare installs missing executables in advance, where Require would install them.
func Prepare(ctx context.Context, names ...string) {
	for _, name := range names {
		if ctx.Err() == nil {
			_, _ = get(ctx, executable(name)) // Require reports the failure for each affected test.
		}
	}
}

func executable(name string) want {
	return want{name: name, pkg: packages[name], find: func(context.Context) (string, error) { return Find(name) }}
}

// RequirePython returns the path of a python3 that can import a module, or ends
// the test.
func RequirePython(t testing.TB, module string) string {
	t.Helper()
	path, err := get(t.Context(), want{
		name: "python3-" + module,
		pkg:  modules[module],
		find: func(ctx context.Context) (string, error) {
			// Debian installs modules for its own Python, which may not be the first in PATH.
			const python = "/usr/bin/python3"
			if out, err := exec.CommandContext(ctx, python, "-c", "import "+module).CombinedOutput(); err != nil {
				return "", fmt.Errorf("%s cannot import %s: %w %s", python, module, err, lastLine(out))
			}
			return python, nil
		},
	})
	if err != nil {
		missing(t, "python module "+module, err)
	}
	return path
}

// RequireInstalled ends the test as Require would if err, the result of installing a program, is not nil.
func RequireInstalled(t testing.TB, name string, err error) {
	t.Helper()
	if err != nil {
		missing(t, name, err)
	}
}

// Find returns the path of an executable without installing anything.
func Find(name string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	for _, dir := range extraDirs {
		path := filepath.Join(dir, name)
		if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() && st.Mode()&0o111 != 0 {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed", name)
}

// missing ends a test that lacks a program.
func missing(t testing.TB, name string, err error) {
	t.Helper()
	Unavailable(t, Prefix+name+" is missing: "+err.Error())
}

// Unavailable ends a test that this host cannot run. It fails the test in CI. Elsewhere it skips the test and records the skip.
func Unavailable(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(reason)
		return
	}
	if file := os.Getenv("NODEFENCE_NOT_RUN"); file != "" {
		if err := appendLine(file, t.Name()+"\t"+reason+"\n"); err != nil {
			// An unreported skip could be mistaken for a pass.
			t.Fatalf("%s (cannot write to the file in NODEFENCE_NOT_RUN: %v)", reason, err)
			return
		}
	}
	t.Skip(reason)
}

// appendLine appends a line to a file. Several test processes share the file, which is safe because short appends are
// atomic.
func appendLine(file, line string) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line)
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

func lastLine(out []byte) string {
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}
