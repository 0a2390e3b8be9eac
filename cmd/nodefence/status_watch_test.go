package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// withWatches serves the routes and watches of them. It does not support initial events, so the client must list first.
func withWatches(routes clitest.Routes, events <-chan any) clitest.Response {
	return clitest.Computed(func(r *http.Request) clitest.Response {
		switch query := r.URL.Query(); {
		case query.Has("sendInitialEvents"):
			return clitest.Failure(http.StatusUnprocessableEntity, "sendInitialEvents is not supported")
		case query.Has("watch"):
			return clitest.Handler(func(w http.ResponseWriter, r *http.Request) { serveWatch(w, r, events) })
		case routes[r.URL.Path] == nil:
			return clitest.NotFound
		}
		return routes[r.URL.Path]
	})
}

// serveWatch keeps a watch open until the client disconnects. Only a watch of cases receives the events.
func serveWatch(w http.ResponseWriter, r *http.Request, events <-chan any) {
	_ = http.NewResponseController(w).Flush() // fails only if the client has disconnected
	if !strings.HasSuffix(r.URL.Path, "/fencingcases") {
		events = nil
	}
	for {
		select {
		case <-r.Context().Done():
			return
		case e := <-events:
			_ = json.NewEncoder(w).Encode(map[string]any{"type": "MODIFIED", "object": e})
			_ = http.NewResponseController(w).Flush()
		}
	}
}

// syncBuffer is a buffer that is safe for concurrent use.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *syncBuffer) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(text)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// TestWatch checks that status --watch shows each change, and exits without an error when it is interrupted.
func TestWatch(t *testing.T) {
	events := make(chan any)
	routes, cases := fixtureRoutes(t, true)
	kubeconfig := clitest.NewAPIServer(t, clitest.Routes{"*": withWatches(routes, events)}).Kubeconfig
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out, ended := &syncBuffer{}, make(chan error, 1)
	go func() {
		root := newRootCommand()
		root.SetArgs([]string{"status", "--watch", "--kubeconfig", kubeconfig})
		root.SetOut(out)
		ended <- root.ExecuteContext(ctx)
	}()
	shows := func(text string) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !strings.Contains(out.String(), text); time.Sleep(10 * time.Millisecond) {
			select {
			case err := <-ended:
				t.Fatalf("the command exited early: %v\n%s", err, out)
			default:
			}
			if time.Now().After(deadline) {
				t.Fatalf("%q is not shown:\n%s", text, out)
			}
		}
	}
	shows("node-3  Suspected")
	changed := cases[2].DeepCopy()
	changed.Status.State, changed.ResourceVersion = "Recovering", "2"
	events <- changed
	shows("node-3  Recovering")
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("got error %v after the interruption, want none", err)
	}
}
