package drill

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
)

func TestInstructionsStandOutFromTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFakeCluster(t).drill()
		var progress strings.Builder
		d.progress = &progress
		if _, err := d.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		j := newJudge(&forecast{fault: powerLoss}, time.Minute, &observation{}, d.say)
		j.instruct = d.instruct
		j.askForRepair()
		framed := regexp.MustCompile(`(?s)\n\n=+ ACTION NEEDED =+\n(.*?)\n=+\n\n`).FindAllStringSubmatch(progress.String(), -1)
		if len(framed) != 2 || !strings.HasPrefix(framed[0][1], "Now cut the power") || framed[1][1] != "Now power the machine on." {
			t.Errorf("want a frame around the fault and around the repair, and no other:\n%s", &progress)
		}
	})
}

// A Node stays Ready for most of a minute after its machine has stopped.
func TestCleanupCallsANodeReadyOnlyIfItSendsHeartbeats(t *testing.T) {
	const interruptAfter = canarySettles + 30*time.Second
	for name, k := range map[string]struct {
		stopsAfter time.Duration
		want       string
	}{
		"off before Ctrl-C": {interruptAfter - 5*time.Second, "start it again"},
		"off after Ctrl-C":  {interruptAfter + 11*time.Second, "start it again"},
		"running":           {time.Hour, "node-1 is Ready"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newFakeCluster(t)
			stopsAt := time.Now().Add(k.stopsAfter)
			c.fake.PrependReactor("get", "leases", func(a clienttesting.Action) (bool, runtime.Object, error) {
				stopped := a.GetNamespace() == corev1.NamespaceNodeLease && time.Now().After(stopsAt)
				return stopped, &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: new(metav1.NewMicroTime(stopsAt.Truncate(10 * time.Second)))}}, nil
			})
			// No kubelet removes the canary's pod.
			c.dynamic.PrependReactor("delete", "statefulsets", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, nil })
			d := c.drill()
			var progress strings.Builder
			d.progress = &progress
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			time.AfterFunc(interruptAfter, interrupt)
			if _, err := d.run(ctx); err != nil {
				t.Fatal(err)
			}
			said := strings.Join(strings.Fields(progress.String()), " ")
			if !strings.Contains(said, k.want) || strings.Contains(said, "is Ready") != (name == "running") {
				t.Errorf("%s: got %s\nwant %q", name, said, k.want)
			}
		})
	}
}
