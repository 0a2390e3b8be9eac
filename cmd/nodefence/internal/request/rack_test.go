package request

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/inspect/night"
)

// rack is the API server of a cluster with a rack that has lost its power, and a nodefence that
// answers requests at once.
type rack struct {
	mu       sync.Mutex
	nodes    []corev1.Node
	leases   map[string]*metav1.MicroTime
	cases    []*v1alpha1.FencingCase
	requests []v1alpha1.FencingRequest
	// asked counts the calls, by method and path.
	asked map[string]int
	// forbidden are the nodes for which no request may be made, mute those that get no answer.
	forbidden, mute map[string]bool
	// hidden is set while Leases may not be listed.
	hidden bool
	// heard is called at each request.
	heard      func()
	kubeconfig string
}

const (
	hangs   = "kubelet stops\nrun 70s"
	tainted = "policy mode=Fence\nkubelet stops\nrun 8m"
)

func newRack(t *testing.T) *rack {
	t.Helper()
	r := &rack{heard: func() {}, leases: map[string]*metav1.MicroTime{}, asked: map[string]int{}, forbidden: map[string]bool{}, mute: map[string]bool{}}
	for name, story := range map[string]string{"dead-1": clitest.PowerLost, "dead-2": clitest.PowerLost, "dead-3": clitest.PowerLost, "on-1": hangs, "tainted-1": tainted, "speaks-1": clitest.PowerLost, "new-1": "", "well-1": "", "other-1": clitest.PowerLost} {
		n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name), Labels: map[string]string{"rack": "r12"}}}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
		r.leases[name] = &metav1.MicroTime{Time: night.Now}
		if story != "" {
			fc := night.Play(t, name, story)
			fc.Spec.NodeUID = string(n.UID)
			r.cases, r.leases[name] = append(r.cases, fc), fc.Status.LeaseRenewedAt
		}
		switch name {
		case "well-1":
			n.Status.Conditions[0].Status = corev1.ConditionTrue
		case "other-1":
			n.Labels["rack"] = "r13"
		case "speaks-1":
			r.renew(name)
		}
		r.nodes = append(r.nodes, n)
	}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.kubeconfig = clitest.Kubeconfig(t, server.URL)
	return r
}

// renew has a kubelet speak.
func (r *rack) renew(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leases[node] = &metav1.MicroTime{Time: r.leases[node].Add(10 * time.Second)}
}

// made gives the requests by their nodes.
func (r *rack) made() map[string]v1alpha1.FencingRequestSpec {
	r.mu.Lock()
	defer r.mu.Unlock()
	specs := map[string]v1alpha1.FencingRequestSpec{}
	for i := range r.requests {
		specs[r.requests[i].Spec.NodeName] = r.requests[i].Spec
	}
	return specs
}

func (r *rack) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if clitest.ServeVersion(w, q) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked[q.Method+" "+q.URL.Path]++
	code, o := r.answer(q)
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(o) // a client that is gone asks no more
}

func (r *rack) answer(q *http.Request) (int, any) {
	const group, leases = "/apis/nodefence.io/v1alpha1/", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
	dir, name := path.Split(q.URL.Path)
	switch at := q.URL.Path; {
	case at == "/apis/authentication.k8s.io/v1/selfsubjectreviews":
		return http.StatusCreated, authenticationv1.SelfSubjectReview{Status: authenticationv1.SelfSubjectReviewStatus{UserInfo: authenticationv1.UserInfo{Username: "jane"}}}
	case at == "/api/v1/nodes":
		list := corev1.NodeList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}}
		selector, err := labels.Parse(q.URL.Query().Get("labelSelector"))
		if err != nil {
			return clitest.Refusal(http.StatusBadRequest, metav1.StatusReasonBadRequest)
		}
		for i := range r.nodes {
			if selector.Matches(labels.Set(r.nodes[i].Labels)) {
				list.Items = append(list.Items, r.nodes[i])
			}
		}
		return http.StatusOK, list
	case at == leases && !r.hidden:
		list := coordinationv1.LeaseList{TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "LeaseList"}}
		for name, at := range r.leases {
			list.Items = append(list.Items, coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: coordinationv1.LeaseSpec{RenewTime: at}})
		}
		return http.StatusOK, list
	case at == leases:
		return clitest.Refusal(http.StatusForbidden, metav1.StatusReasonForbidden)
	case dir == leases+"/":
		return http.StatusOK, coordinationv1.Lease{TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"}, Spec: coordinationv1.LeaseSpec{RenewTime: r.leases[name]}}
	case at == group+"fencingcases":
		return http.StatusOK, map[string]any{"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingCaseList", "items": r.cases}
	case at == group+"fencingrequests" && q.Method == http.MethodPost:
		return r.hear(q)
	case at == group+"fencingrequests":
		return http.StatusOK, map[string]any{"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingRequestList", "items": r.requests}
	case dir == "/api/v1/nodes/":
		if i := slices.IndexFunc(r.nodes, func(n corev1.Node) bool { return n.Name == name }); i >= 0 {
			n := r.nodes[i]
			n.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}
			return http.StatusOK, n
		}
	case dir == group+"fencingrequests/":
		if i := slices.IndexFunc(r.requests, func(r v1alpha1.FencingRequest) bool { return r.Name == name }); i >= 0 {
			return http.StatusOK, r.requests[i]
		}
	}
	return clitest.Refusal(http.StatusNotFound, metav1.StatusReasonNotFound)
}

// hear stores a request, and answers it as nodefence does: not when the kubelet has spoken since.
func (r *rack) hear(q *http.Request) (int, any) {
	r.heard()
	var asked v1alpha1.FencingRequest
	if err := json.NewDecoder(q.Body).Decode(&asked); err != nil {
		return clitest.Refusal(http.StatusBadRequest, metav1.StatusReasonBadRequest)
	}
	node := asked.Spec.NodeName
	if r.forbidden[node] {
		return clitest.Refusal(http.StatusForbidden, metav1.StatusReasonForbidden)
	}
	asked.Name = fmt.Sprintf("%s%d", asked.GenerateName, len(r.requests)+1)
	switch {
	case r.mute[node]:
	case asked.Spec.LeaseRenewedAt.Equal(r.leases[node]):
		asked.Status = v1alpha1.FencingRequestStatus{Answer: v1alpha1.RequestGranted, Message: "the machine counts as off"}
	default:
		asked.Status = v1alpha1.FencingRequestStatus{Answer: v1alpha1.RequestRefused, Message: "the kubelet has renewed its Lease"}
	}
	r.requests = append(r.requests, asked)
	return http.StatusCreated, asked
}
