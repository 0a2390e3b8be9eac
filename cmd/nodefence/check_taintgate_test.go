package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// TestCheckSeesTheTaintGate checks that check warns if the taint's feature gate is disabled. Kubernetes 1.27 enables it
// by default.
func TestCheckSeesTheTaintGate(t *testing.T) {
	for value, warns := range map[int]bool{0: true, 1: false} {
		api := clitest.NewAPIServer(t, clitest.Routes{
			"/version": clitest.Text(`{"major":"1","minor":"27","gitVersion":"v1.27.16"}`),
			"/metrics": clitest.Text(fmt.Sprintf("kubernetes_feature_enabled{name=\"NodeOutOfServiceVolumeDetach\",stage=\"BETA\"} %d\n", value)),
		})
		_, errs, _ := run(t, "check", "--config", configWith(t, "good"), "--kubeconfig", api.Kubeconfig)
		if strings.Contains(errs, "the feature gate NodeOutOfServiceVolumeDetach disabled") != warns {
			t.Errorf("the gate's metric is %d: got %q, want a warning only for 0", value, errs)
		}
	}
}
