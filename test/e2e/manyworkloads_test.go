//go:build integration

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/story"
)

// TestOversizedCase checks that the decision to taint is stored, whichever limit its list of workloads exceeds.
func TestOversizedCase(t *testing.T) {
	t.Parallel()
	ctx, w := quietWorld(t, nil, story.Shortened())
	client := kube.NewCaseClient(dynamic.NewForConfigOrDie(w.Cluster.RESTConfig()))
	for name, tt := range map[string]struct{ pods, stored int }{
		"within-all-limits":           {2, fencing.MaxOutages},
		"beyond-the-limit-of-etcd":    {13, 64},
		"beyond-the-limit-of-grpc":    {19, 64},
		"beyond-the-limit-of-the-api": {28, 64},
	} {
		fc, err := client.Create(ctx, &v1alpha1.FencingCase{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.FencingCaseSpec{NodeName: name, NodeUID: name}})
		must(t, err)
		fc.Status = v1alpha1.FencingCaseStatus{State: fencing.Tainting.String(), WorkloadsTotal: fencing.MaxOutages}
		pods := v1alpha1.Names{Total: int32(tt.pods), Names: slices.Repeat([]string{strings.Repeat("p", 253)}, tt.pods)}
		for i := range fencing.MaxOutages {
			fc.Status.Workloads = append(fc.Status.Workloads, v1alpha1.WorkloadOutage{Kind: "Deployment", Namespace: "shop", Name: fmt.Sprint("web", i), Pods: pods})
		}
		_, refusal := client.ResourceClient.UpdateStatus(ctx, fc.DeepCopy())
		t.Logf("%s: without the fallback, the error is %v", name, refusal)
		if refusal != nil {
			_, err = client.UpdateStatus(ctx, fc)
			must(t, err)
		}
		fc, err = client.Get(ctx, name)
		must(t, err)
		if s := fc.Status; s.State != fencing.Tainting.String() || len(s.Workloads) != tt.stored || s.WorkloadsTotal != fencing.MaxOutages {
			t.Errorf("%s: got the state %q and %d of %d workloads, want Tainting and %d", name, s.State, len(s.Workloads), s.WorkloadsTotal, tt.stored)
		}
	}
}
