package kube

import (
	"strings"
	"testing"
	"time"

	apiversion "k8s.io/apimachinery/pkg/version"

	"github.com/nodefence/nodefence/fencing"
)

func TestServerSuffices(t *testing.T) {
	type want struct{ suffices, withGate, mayBeOff bool }
	never := want{false, false, true}
	gated := want{false, true, true}
	beta := want{true, true, true}
	stable := want{true, true, false}
	for version, want := range map[string]want{
		"v1.9.0": never, "v1.23.17": never, "": never, "nonsense": never, "v0.0.0-master+$Format:%H$": never,
		"v1.24.0": gated, "v1.25.16": gated, "v1.25.9-eks-0a21954": gated,
		"v1.26.0": beta, "v1.26.0-rc.1": beta, "v1.27.16": beta,
		"v1.28.0": stable, "v1.37.2": stable, "v2.0.0": stable, "v1.33.1-gke.1584000": stable, "v1.30.4+k3s1": stable, "v1.32.0-eks-5ca49cb": stable,
	} {
		info := &apiversion.Info{GitVersion: version}
		for _, mode := range []fencing.Mode{fencing.Confirm, fencing.Fence} {
			if err := CheckServerVersion(info, mode, false); (err == nil) != want.suffices {
				t.Errorf("%q, mode %s: got error %v, want accepted: %t", version, mode, err, want.suffices)
			}
			if err := CheckServerVersion(info, mode, true); (err == nil) != want.withGate {
				t.Errorf("%q, mode %s, with the gate: got error %v, want accepted: %t", version, mode, err, want.withGate)
			}
		}
		if err := CheckServerVersion(info, fencing.Observe, false); err != nil {
			t.Errorf("%q, mode Observe: got error %v, want none", version, err)
		}
		if got := GateMayBeOff(info); got != want.mayBeOff {
			t.Errorf("GateMayBeOff(%q) = %t, want %t", version, got, want.mayBeOff)
		}
	}
}

// Kubernetes 1.26 and later export these metrics; 1.24 and 1.25 do not.
func TestGateDisabledInMetrics(t *testing.T) {
	const others = "# TYPE kubernetes_feature_enabled gauge\nkubernetes_feature_enabled{name=\"NodeSwap\",stage=\"ALPHA\"} 0\n"
	for text, want := range map[string]bool{
		others: false,
		others + "kubernetes_feature_enabled{name=\"NodeOutOfServiceVolumeDetach\",stage=\"BETA\"} 0\n": true,
		others + "kubernetes_feature_enabled{name=\"NodeOutOfServiceVolumeDetach\",stage=\"BETA\"} 1\n": false,
	} {
		if off, err := GateDisabledInMetrics(strings.NewReader(text)); off != want || err != nil {
			t.Errorf("got off %t and error %v, want %t for:\n%s", off, err, want, text)
		}
	}
	if _, err := GateDisabledInMetrics(strings.NewReader(strings.Repeat("x", 1<<20))); err == nil {
		t.Error("got no error for a line of 1 MiB")
	}
}

// TestDefaultGrace checks the default node monitor grace period, which Kubernetes 1.32 raised.
func TestDefaultGrace(t *testing.T) {
	for server, want := range map[string]time.Duration{"v1.31.9": 40 * time.Second, "v1.32.0": 50 * time.Second, "v1.37.2+k3s1": 50 * time.Second, "": 50 * time.Second} {
		if got := defaultGrace(server); got != want {
			t.Errorf("%s: %s, want %s", server, got, want)
		}
	}
}
