package check

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/fencing"
)

// A machine in Fence mode counts as fenceable unless its provider denies the power-off. Some providers do not say, so the check
// names their machines.

const powerOffRemedy = "to verify it, give the account the privilege that the driver's page in docs/providers names, and run: nodefence drill NODE --drain --fault hang"

// unverifiedPowerOffs has the nodes whose account may or may not be able to power the machine off, by provider.
type unverifiedPowerOffs map[string][]string

func (u unverifiedPowerOffs) findings() (findings []installation.Finding) {
	for _, provider := range slices.Sorted(maps.Keys(u)) {
		findings = append(findings, installation.Finding{
			Status: installation.Weak, What: "permission to power off", Remedy: powerOffRemedy,
			Message: fmt.Sprintf("not checked, because nodefence cannot verify through provider %s whether the account may power off these nodes: %s", provider, cli.JoinNames(u[provider])),
		})
	}
	return findings
}

// warnAboutPowerOffs names the machines for which the command's own readings have left the permission open.
func warnAboutPowerOffs(errs io.Writer, results []Result) {
	unverified := unverifiedPowerOffs{}
	for i := range results {
		r := &results[i]
		if !r.Fenceable || !r.Reachable || r.unread || r.access.PowerOff != fencing.PermissionUnknown {
			continue
		}
		if path, _ := r.assignment.Path(r.Provider); path.NeedsPowerOff(r.assignment.Policy) && !path.Watchdog {
			unverified[r.Provider] = append(unverified[r.Provider], r.Node)
		}
	}
	for _, f := range unverified.findings() {
		cli.PrintWrapped(errs, "warning: %s: %s; %s", f.What, f.Message, f.Remedy)
	}
}

// powerOffFindings names the machines for which the controller's periodic check has left the permission open.
func powerOffFindings(states nodeStates) []installation.Finding {
	unverified := unverifiedPowerOffs{}
	for _, n := range states.nodes {
		checkedInFenceMode := !n.outdated && n.machine.Mode == fencing.Fence.String()
		if n.group == nil || !checkedInFenceMode || !n.passed() {
			continue
		}
		for _, path := range n.group.ManagementPaths() {
			source := path.Source()
			needed := source.NeedsPowerOff(n.group.Policy()) && !source.Watchdog
			if needed && n.machine.Provider(source.Provider).PowerOff == fencing.PermissionUnknown.String() {
				unverified[source.Provider] = append(unverified[source.Provider], n.Name)
			}
		}
	}
	return unverified.findings()
}
