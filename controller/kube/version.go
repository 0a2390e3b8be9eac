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

// TaintGate is the feature gate of kube-controller-manager without which nothing leaves a node
// with the out-of-service taint (KEP-2268): alpha, and off, from gateAppeared on; beta, and on,
// from gateOn on; and always on from gateStable on.
const TaintGate = "NodeOutOfServiceVolumeDetach"

var (
	gateAppeared = version.MustParseGeneric("1.24")
	gateOn       = version.MustParseGeneric("1.26")
	gateStable   = version.MustParseGeneric("1.28")
)

// ServerSuffices tells whether the API server's Kubernetes does what nodefence
// relies on, for the most that any group may do. Where it does not, a taint would
// be set and nothing would follow, and people would believe that it had: only mode
// Observe may run there. A version that cannot be read suffices for no more either.
// gateIsOn is what the configuration says of the TaintGate.
func ServerSuffices(info *apiversion.Info, maxMode fencing.Mode, gateIsOn bool) error {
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

// GateMayBeOff tells whether somebody can have the TaintGate off in that version.
func GateMayBeOff(info *apiversion.Info) bool {
	have, err := version.ParseGeneric(info.GitVersion)
	return err != nil || have.LessThan(gateStable)
}

// mostMetrics bounds what is read of the API server's metrics, in bytes.
const maxMetricsBytes = 64 << 20

// GateSaidOff looks in the API server's metrics whether it runs with the TaintGate off, as it tells from
// Kubernetes 1.26 on. It is the controller manager's that counts, but both are mostly given the same.
func GateSaidOff(metrics io.Reader) (off bool, err error) {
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
