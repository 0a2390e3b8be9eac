package simulation

import (
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestFirstWriteToAReusedCaseFails opens a case whose name belongs to a closed object, which happens
// if the Lease has not been renewed since. The node must fail over even if the first write fails.
func TestFirstWriteToAReusedCaseFails(t *testing.T) {
	for name, inject := range map[string]func(*world, func(call) error){
		"the request is lost":  (*world).intercept,
		"the response is lost": (*world).loseAnswers,
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				first := w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.await(time.Minute, "opened", func() bool { return w.state("node-1") == "Suspected" })
				first.kill()
				w.editCase(w.newestCase("node-1").Name, func(fc map[string]any) {
					fc["status"] = map[string]any{"state": "Closed", "closedAt": time.Now().UTC().Format(metav1.RFC3339Micro)}
				})
				failed := false
				inject(w, func(c call) error {
					if failed || !storesState(c, "Suspected") {
						return nil
					}
					failed = true
					return errors.New("connection reset by peer")
				})
				w.start()
				w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				if n := len(w.cases()); n != 1 || !failed {
					t.Errorf("got %d cases and an injected failure: %t; want 1 case and true", n, failed)
				}
			})
		})
	}
}
