package fleet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
)

// Replaces reports whether other can do the work of w through the same driver at another endpoint, as a cluster's hosts can.
func (a Assignment) Replaces(other, path ManagementPath) bool {
	driver, _, _ := strings.Cut(path.Path, " ")
	peer := strings.HasPrefix(other.Path, driver+" ") && config.CanonicalAddress(path.Endpoint) != config.CanonicalAddress(other.Endpoint)
	return peer && (!other.ReadOnly || !path.NeedsPowerOff(a.Policy))
}

// JudgeHostLoss warns if the path leads to one host of a cluster, and the node could not be fenced without that host.
func (a Assignment) JudgeHostLoss(path ManagementPath, access fencing.Access) fencing.Fenceability {
	replaces := func(other ManagementPath) bool { return a.Replaces(other, path) }
	var remedy string
	switch {
	case access.Hosts < 2:
		return fencing.Fenceability{}
	case !slices.ContainsFunc(a.Paths, replaces):
		remedy = "add another host of the cluster under `also`, without readOnly"
	case a.Policy.Combine == fencing.CombineAll:
		remedy = "change `combine` from All to Levels"
	default:
		return fencing.Fenceability{}
	}
	message := fmt.Sprintf("if the host at %s fails, nodefence cannot fence machines on the other hosts either; %s", path.Endpoint, remedy)
	if access.OffWarning != "" {
		message += "; " + access.OffWarning
	}
	return fencing.Fenceability{Reason: fencing.ReasonSetting, Warning: true, Message: message}
}
