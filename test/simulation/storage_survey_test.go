package simulation

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// The periodic check reads csi-addons' objects from the API server, so brief outages can fail several checks in a row.
func TestStorageWarningNeedsALastingFailure(t *testing.T) {
	t.Parallel()
	const advice = "requires csi-addons"
	timeout := apierrors.NewInternalError(errors.New("etcdserver: request timed out"))
	denied := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role allows it"))
	for _, resource := range []string{"networkfenceclasses", "csiaddonsnodes"} {
		for name, tc := range map[string]struct {
			err   error
			lasts time.Duration
			// want is a part of the warning, or empty if none is due.
			want string
		}{
			"brief timeout":   {timeout, 150 * time.Second, ""},
			"lasting timeout": {timeout, time.Hour, "request timed out"},
			"lasting denial":  {denied, time.Hour, advice},
		} {
			t.Run(resource+"/"+name, func(t *testing.T) {
				t.Parallel()
				inWorld(t, func(w *world) {
					withCeph(w, 3).startAndAwaitAddresses()
					began := sync.OnceValue(time.Now)
					w.intercept(func(c call) error {
						if c.verb == "list" && c.resource == resource && time.Since(began()) < tc.lasts {
							return tc.err
						}
						return nil
					})
					w.run(25 * time.Minute)
					var got string
					for _, node := range w.nodes {
						for _, event := range w.eventsOf("Node", node, "FenceableNotForLong") {
							got += fmt.Sprintln(event)
						}
					}
					warned, advised := got != "", strings.Contains(got, advice)
					if warned != (tc.want != "") || advised != (tc.want == advice) || !strings.Contains(got, tc.want) {
						t.Errorf("got the warnings %q, want %q", got, tc.want)
					}
				})
			})
		}
	}
}
