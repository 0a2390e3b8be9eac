package daemon

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// failingServer returns the access to an API server whose first responses are failures.
func failingServer(t *testing.T, failures int32, fail http.HandlerFunc) *cli.Access {
	t.Helper()
	api := clitest.NewAPIServer(t, clitest.Routes{"/version": clitest.Computed(func(*http.Request) clitest.Response {
		if failures--; failures >= 0 {
			return clitest.Handler(fail)
		}
		return clitest.Text(`{"gitVersion":"v1.37.2"}`)
	})})
	return &cli.Access{Kubeconfig: api.Kubeconfig}
}

func respondWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

func TestPodWaitsForTheAPIServer(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
	for name, fail := range map[string]http.HandlerFunc{
		"unavailable":         respondWith(http.StatusServiceUnavailable),
		"RBAC not yet synced": respondWith(http.StatusForbidden),
		"not an API server":   respondWith(http.StatusOK),
		"truncated response":  func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "100") },
	} {
		t.Run(name, func(t *testing.T) {
			cl, err := connect(t.Context(), failingServer(t, 3, fail), zap.NewNop(), time.Millisecond)
			if err != nil || cl.Server.GitVersion != "v1.37.2" {
				t.Errorf("got %v, %v; want the server's version", cl, err)
			}
		})
	}
	t.Run("until it is stopped", func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		access := failingServer(t, 1, func(w http.ResponseWriter, _ *http.Request) {
			stop()
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		if _, err := connect(ctx, access, zap.NewNop(), time.Hour); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the cancellation", err)
		}
	})
	t.Run("but not for a missing kubeconfig", func(t *testing.T) {
		access := &cli.Access{Kubeconfig: filepath.Join(t.TempDir(), "missing")}
		if _, err := connect(t.Context(), access, zap.NewNop(), time.Hour); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("got %v, want a missing file", err)
		}
	})
}

func TestNoWaitOutsideAPod(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	access := failingServer(t, 1, respondWith(http.StatusServiceUnavailable))
	if _, err := connect(t.Context(), access, zap.NewNop(), time.Millisecond); !errors.Is(err, cli.ErrNoVersion) {
		t.Errorf("got %v, want the first failure", err)
	}
}
