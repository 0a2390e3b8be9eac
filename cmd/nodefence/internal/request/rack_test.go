package request

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// rack is a cluster with a rack that has lost power, and a controller that responds to requests immediately. The API
// server's lock guards its fields.
type rack struct {
	api      *clitest.APIServer
	nodes    []corev1.Node
	leases   map[string]*metav1.MicroTime
	cases    []*v1alpha1.FencingCase
	requests []v1alpha1.FencingRequest
	// Requests for forbidden nodes are denied by the API server. Requests for unanswered nodes stay pending.
	forbidden, unanswered map[string]bool
	// onCreate is called before each FencingRequest is created.
	onCreate   func()
	kubeconfig string
}

const (
	nodeLeases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

	hangs   = "kubelet stops\nrun 70s"
	tainted = "policy mode=Fence\nkubelet stops\nrun 8m"
)

func newRack(t *testing.T) *rack {
	t.Helper()
	r := &rack{onCreate: func() {}, leases: map[string]*metav1.MicroTime{}, forbidden: map[string]bool{}, unanswered: map[string]bool{}}
	r.api = clitest.NewAPIServer(t, r.routes())
	r.kubeconfig = r.api.Kubeconfig
	for name, scenario := range map[string]string{"dead-1": clitest.PowerLost, "dead-2": clitest.PowerLost, "dead-3": clitest.PowerLost, "on-1": hangs, "tainted-1": tainted, "renewing-1": clitest.PowerLost, "new-1": "", "healthy-1": "", "other-1": clitest.PowerLost} {
		n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name), Labels: map[string]string{"rack": "r12"}}}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
		r.leases[name] = &metav1.MicroTime{Time: viewtest.Now}
		if scenario != "" {
			fc := viewtest.Play(t, name, scenario)
			fc.Spec.NodeUID = string(n.UID)
			r.cases, r.leases[name] = append(r.cases, fc), fc.Status.LeaseRenewedAt
		}
		switch name {
		case "healthy-1":
			n.Status.Conditions[0].Status = corev1.ConditionTrue
		case "other-1":
			n.Labels["rack"] = "r13"
		case "renewing-1":
			r.renew(name)
		}
		r.nodes = append(r.nodes, n)
	}
	return r
}

// renew renews a kubelet's Lease.
func (r *rack) renew(node string) {
	r.api.Lock()
	defer r.api.Unlock()
	r.leases[node] = &metav1.MicroTime{Time: r.leases[node].Add(10 * time.Second)}
}

// submitted returns the requests by node name.
func (r *rack) submitted() map[string]v1alpha1.FencingRequestSpec {
	r.api.Lock()
	defer r.api.Unlock()
	specs := map[string]v1alpha1.FencingRequestSpec{}
	for i := range r.requests {
		specs[r.requests[i].Spec.NodeName] = r.requests[i].Spec
	}
	return specs
}

func (r *rack) routes() clitest.Routes {
	const version = "nodefence.io/v1alpha1"
	const cases, requests = "/apis/" + version + "/fencingcases", "/apis/" + version + "/fencingrequests"
	lease := func(name string) *coordinationv1.Lease {
		return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: coordinationv1.LeaseSpec{RenewTime: r.leases[name]}}
	}
	return clitest.Routes{
		"POST /apis/authentication.k8s.io/v1/selfsubjectreviews": clitest.Text(`{"status":{"userInfo":{"username":"jane"}}}`),
		"/api/v1/nodes": clitest.Computed(func(q *http.Request) clitest.Response {
			selector, err := labels.Parse(q.URL.Query().Get("labelSelector"))
			if err != nil {
				return clitest.Failure(http.StatusBadRequest, err.Error())
			}
			return clitest.JSON(&corev1.NodeList{Items: slices.DeleteFunc(slices.Clone(r.nodes), func(n corev1.Node) bool { return !selector.Matches(labels.Set(n.Labels)) })})
		}),
		"/api/v1/nodes/*": clitest.Computed(func(q *http.Request) clitest.Response { return byName(q, r.nodes) }),
		nodeLeases: clitest.Computed(func(*http.Request) clitest.Response {
			var list coordinationv1.LeaseList
			for name := range r.leases {
				list.Items = append(list.Items, *lease(name))
			}
			return clitest.JSON(&list)
		}),
		nodeLeases + "/*":  clitest.Computed(func(q *http.Request) clitest.Response { return clitest.JSON(lease(path.Base(q.URL.Path))) }),
		cases:              clitest.Computed(func(*http.Request) clitest.Response { return clitest.List(version, "FencingCase", r.cases...) }),
		requests:           clitest.Computed(func(*http.Request) clitest.Response { return clitest.List(version, "FencingRequest", r.requests...) }),
		requests + "/*":    clitest.Computed(func(q *http.Request) clitest.Response { return byName(q, r.requests) }),
		"POST " + requests: clitest.Computed(r.create),
	}
}

// byName returns the object that the request names, or a failure.
func byName[T any, P interface {
	*T
	runtime.Object
	GetName() string
}](q *http.Request, objects []T) clitest.Response {
	for _, o := range objects {
		if P(&o).GetName() == path.Base(q.URL.Path) {
			return clitest.JSON(P(&o))
		}
	}
	return clitest.NotFound
}

// create stores a request and responds as the controller does: it refuses if the kubelet has renewed its Lease since.
func (r *rack) create(q *http.Request) clitest.Response {
	r.onCreate()
	var request v1alpha1.FencingRequest
	if err := json.NewDecoder(q.Body).Decode(&request); err != nil {
		return clitest.Failure(http.StatusBadRequest, err.Error())
	}
	node := request.Spec.NodeName
	if r.forbidden[node] {
		return clitest.Forbidden
	}
	request.Name = fmt.Sprintf("%s%d", request.GenerateName, len(r.requests)+1)
	switch {
	case r.unanswered[node]:
	case request.Spec.LeaseRenewedAt.Equal(r.leases[node]):
		request.Status = v1alpha1.FencingRequestStatus{Answer: v1alpha1.RequestGranted, Message: "the machine counts as off"}
	default:
		request.Status = v1alpha1.FencingRequestStatus{Answer: v1alpha1.RequestRefused, Message: "the kubelet has renewed its Lease"}
	}
	r.requests = append(r.requests, request)
	return clitest.JSON(&request)
}
