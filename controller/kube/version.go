package kube

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"
	apiversion "k8s.io/apimachinery/pkg/version"

	"github.com/nodefence/nodefence/fencing"
)

// TaintGate is the kube-controller-manager feature gate that makes the out-of-service taint work
// (KEP-2268). It is alpha and off from gateAppeared, beta and on from gateOn, and always on from
// gateStable.
const TaintGate = "NodeOutOfServiceVolumeDetach"

var (
	gateAppeared = version.MustParseGeneric("1.24")
	gateOn       = version.MustParseGeneric("1.26")
	gateStable   = version.MustParseGeneric("1.28")
)

// CheckServerVersion returns an error if the Kubernetes version is invalid or does not support maxMode,
// the highest mode of any group. Only Observe is allowed then, because a taint would appear to work
// but do nothing. gateIsOn is the configured state of TaintGate.
func CheckServerVersion(info *apiversion.Info, maxMode fencing.Mode, gateIsOn bool) error {
	if maxMode == fencing.Observe {
		return nil
	}
	have, err := version.ParseGeneric(info.GitVersion)
	switch {
	case err != nil:
		return fmt.Errorf("the API server reports the invalid version %q, so only mode Observe can be used: %w", info.GitVersion, err)
	case have.LessThan(gateAppeared):
		return fmt.Errorf("the API server is Kubernetes %s, but the out-of-service taint requires %s or later; use mode Observe, or upgrade", info.GitVersion, gateAppeared)
	case have.LessThan(gateOn) && !gateIsOn:
		return fmt.Errorf("the API server is Kubernetes %s, where the out-of-service taint works only if kube-controller-manager runs with --feature-gates=%s=true: "+
			"if yours does, set kubernetes.outOfServiceTaint to true; otherwise use mode Observe, or upgrade to %s", info.GitVersion, TaintGate, gateOn)
	}
	return nil
}

// GateMayBeOff reports whether TaintGate can be disabled in that version.
func GateMayBeOff(info *apiversion.Info) bool {
	have, err := version.ParseGeneric(info.GitVersion)
	return err != nil || have.LessThan(gateStable)
}

const maxMetricsBytes = 64 << 20

// GateDisabledInMetrics reports whether the API server's metrics show TaintGate as disabled (Kubernetes 1.26
// and later). The controller manager's setting is what counts, but the two usually match.
func GateDisabledInMetrics(metrics io.Reader) (off bool, err error) {
	lines := bufio.NewScanner(io.LimitReader(metrics, maxMetricsBytes))
	for lines.Scan() {
		if l := lines.Text(); strings.HasPrefix(l, `kubernetes_feature_enabled{name="`+TaintGate+`"`) {
			return strings.HasSuffix(l, "} 0"), nil
		}
	}
	if err := lines.Err(); err != nil {
		return false, fmt.Errorf("read the API server's metrics: %w", err)
	}
	return false, nil
}
