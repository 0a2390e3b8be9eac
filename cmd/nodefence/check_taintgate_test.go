package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// TestCheckSeesTheTaintGate: Kubernetes 1.27 has the gate on, unless somebody has switched it off.
func TestCheckSeesTheTaintGate(t *testing.T) {
	for value, warns := range map[int]bool{0: true, 1: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/version":
				_, _ = fmt.Fprint(w, `{"major":"1","minor":"27","gitVersion":"v1.27.16"}`)
			case "/metrics":
				_, _ = fmt.Fprintf(w, "kubernetes_feature_enabled{name=\"NodeOutOfServiceVolumeDetach\",stage=\"BETA\"} %d\n", value)
			default:
				http.NotFound(w, r)
			}
		}))
		defer server.Close()
		_, errs, _ := run(t, "check", "--config", configWith(t, "good"), "--kubeconfig", clitest.Kubeconfig(t, server.URL))
		if strings.Contains(errs, "the feature gate NodeOutOfServiceVolumeDetach disabled") != warns {
			t.Errorf("the metric is %d: %s", value, errs)
		}
	}
}
