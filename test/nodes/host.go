package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"

	"github.com/nodefence/nodefence/test/internal/child"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// program is a program that the lab needs, and where to get it.
type program struct{ name, source string }

var tools = []program{
	{testbed.QEMU, "Debian: qemu-system-x86"},
	{"qemu-img", "Debian: qemu-utils"},
	{"mmdebstrap", "Debian: mmdebstrap"},
	{"mke2fs", "Debian: e2fsprogs"},
	{"ip", "Debian: iproute2"},
	{"xz", "Debian: xz-utils"},
	{"git", "Debian: git"},
	{"make", "Debian: make"},
}

// checkHost returns everything that keeps this host from running the faults.
func checkHost(selected []fault) error {
	var problems []error
	if runtime.GOARCH != "amd64" {
		problems = append(problems, errors.New("* an amd64 CPU"))
	}
	needed := tools
	if slices.ContainsFunc(selected, func(f fault) bool { return f.setup == byHelm }) {
		needed = append(slices.Clone(tools), program{"helm", "version 3 or 4; conda-forge: kubernetes-helm"})
	}
	for _, p := range needed {
		if _, err := exec.LookPath(p.name); err != nil {
			problems = append(problems, fmt.Errorf("* %s in PATH (%s)", p.name, p.source))
		}
	}
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		problems = append(problems, fmt.Errorf("* tap devices (%w)", err))
	}
	probe := exec.Command("true") //nolint:noctx // it exits immediately
	child.IsolateNetwork(probe)
	if err := probe.Run(); err != nil {
		problems = append(problems, fmt.Errorf("* root, with the permission to create network namespaces (%w)", err))
	}
	return errors.Join(problems...)
}
