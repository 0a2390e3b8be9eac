package main

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

const secretToken = "token-of-an-owner"

// lostShop returns a case that affects the namespaces shop and bank.
func lostShop() *v1alpha1.FencingCase {
	at := func(after time.Duration) *metav1.MicroTime {
		t := metav1.NewMicroTime(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC).Add(after))
		return &t
	}
	one := v1alpha1.Names{Total: 1, Names: []string{"db-0"}}
	fc := &v1alpha1.FencingCase{
		TypeMeta: metav1.TypeMeta{APIVersion: "nodefence.io/v1alpha1", Kind: "FencingCase"}, ObjectMeta: metav1.ObjectMeta{Name: "node-1-c9808f3396", ResourceVersion: "1"},
		Spec: v1alpha1.FencingCaseSpec{NodeName: "node-1", NodeUID: "uid"},
		Status: v1alpha1.FencingCaseStatus{
			State: "Tainted", OpenedAt: at(15 * time.Second), ProvedOffAt: at(50 * time.Second),
			Taint: &v1alpha1.Taint{Provider: "bmc", IntendedAt: at(50 * time.Second), AppliedAt: at(51 * time.Second), EvacuatedAt: at(60 * time.Second)},
			Workloads: []v1alpha1.WorkloadOutage{
				{Kind: "StatefulSet", Namespace: "shop", Name: "db", Pods: one, DownSince: at(0), ReleasedAt: at(52 * time.Second), RunsSince: at(80 * time.Second), RunsOn: &v1alpha1.Names{Total: 1, Names: []string{"node-2"}}},
				{Kind: "Deployment", Namespace: "shop", Name: "web", Pods: one, DownSince: at(0), ReleasedAt: at(52 * time.Second), WaitsFor: "0/2 nodes are available: 2 Insufficient memory"},
				{Kind: "StatefulSet", Namespace: "bank", Name: "ledger", Pods: one, DownSince: at(0)},
			},
		},
	}
	fc.Status.Namespaces = v1alpha1.NamespacesOf(fc.Status.Workloads)
	return fc
}

// fakePage stands in for the controller's status page. It records the Authorization header of each request.
type fakePage struct {
	*httptest.Server
	mu   sync.Mutex
	seen []string
}

func (p *fakePage) tokens() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen
}

func newPage(t *testing.T, encrypted bool, answer http.HandlerFunc) *fakePage {
	t.Helper()
	p := &fakePage{}
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		p.seen = append(p.seen, r.Header.Get("Authorization"))
		p.mu.Unlock()
		answer(w, r)
	})
	if p.Server = httptest.NewUnstartedServer(h); encrypted {
		p.StartTLS()
	} else {
		p.Start()
	}
	t.Cleanup(p.Close)
	return p
}

func serveShopOutages(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/namespaces/shop/outages" {
		http.Error(w, "no such page", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(inspect.OutagesIn("shop", time.Now(), inspect.OutagesOf(lostShop())))
}

// ownersKubeconfig returns the kubeconfig of a workload owner, with a token and the namespace shop.
func ownersKubeconfig(t *testing.T, server string) string {
	t.Helper()
	return clitest.Context{Server: server, Namespace: "shop", User: "token: " + secretToken}.Kubeconfig(t)
}

// TestOwnersQueryThePage checks that a user without cluster-wide permissions can use status, history and report through
// --server.
func TestOwnersQueryThePage(t *testing.T) {
	p := newPage(t, true, serveShopOutages)
	ca := clitest.File(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw})))
	kubeconfig := ownersKubeconfig(t, "https://127.0.0.1:1")
	for args, want := range map[string][]string{
		"status":                            {"deployment/web", "Insufficient memory", "Recent outages in shop", "statefulset/db"},
		"history -n shop --workload sts/db": {"statefulset/db", "detected 15s, proved 35s,", "pods deleted 2s, detached 8s,", "started 20s", "80s", "node-1-c9808f3396"},
		"report node-1-c9808f3396 --namespace shop": {"## statefulset/db", "node-1 was proved off", "running again on node-2", "## deployment/web"},
	} {
		out, errs, err := run(t, append(strings.Fields(args), "--kubeconfig", kubeconfig, "--server", p.URL, "--server-ca", ca)...)
		if err != nil || errs != "" {
			t.Errorf("nodefence %s: got error %v, want no error or warning\n%s", args, err, errs)
		}
		for _, w := range want {
			if !strings.Contains(out, w) {
				t.Errorf("nodefence %s does not print %q:\n%s", args, w, out)
			}
		}
		if strings.Contains(out, "ledger") {
			t.Errorf("nodefence %s reveals another namespace:\n%s", args, out)
		}
	}
	for _, token := range p.tokens() {
		if token != "Bearer "+secretToken {
			t.Errorf("the page got the Authorization header %q, want the owner's token", token)
		}
	}
}

// TestTokenIsForTheNamedAddress checks that the token is sent only to the given address, only over TLS, and not if the
// certificate fails verification.
func TestTokenIsForTheNamedAddress(t *testing.T) {
	other := newPage(t, true, serveShopOutages)
	redirecting := newPage(t, true, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL+r.URL.Path, http.StatusFound)
	})
	plain := newPage(t, false, serveShopOutages)
	untrustedCA := clitest.File(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("nobody's")})))
	kubeconfig := ownersKubeconfig(t, "https://127.0.0.1:1")
	ask := func(args ...string) error {
		_, _, err := run(t, append([]string{"status", "--kubeconfig", kubeconfig, "--server"}, args...)...)
		return err
	}
	if err := ask(redirecting.URL); err == nil || !strings.Contains(err.Error(), "sent a redirect") || len(other.tokens()) > 0 {
		t.Errorf("redirect: got error %v and the tokens %v at its target, want an error and no request", err, other.tokens())
	}
	if err := ask(plain.URL); err != nil || len(plain.tokens()) != 1 || plain.tokens()[0] != "" {
		t.Errorf("plain HTTP: got error %v and the tokens %q, want one request without a token", err, plain.tokens())
	}
	if err := ask(other.URL, "--server-ca", untrustedCA); err == nil || len(other.tokens()) > 0 {
		t.Errorf("untrusted certificate: got error %v and the tokens %v, want an error and no request", err, other.tokens())
	}
	for address, want := range map[string]string{
		"http://nodefence.example": "would send your token unencrypted", "nodefence.example": ", not ", "https://user:word@nodefence.example": ", not ", "https://nodefence.example/?a=b": ", not ", "ftp://127.0.0.1": "would send your token",
	} {
		if err := ask(address); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", address, err, want)
		}
	}
	if err := ask(other.URL, "--as", "admin"); err == nil || !strings.Contains(err.Error(), "owner of the token") {
		t.Errorf("got error %v, want --as to be rejected", err)
	}
}

// TestTokenOfAPlugin checks that a token from an exec plugin is used, and that a kubeconfig without a token is reported.
func TestTokenOfAPlugin(t *testing.T) {
	p := newPage(t, true, serveShopOutages)
	const credential = `{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"token-of-a-plugin"}}`
	for user, want := range map[string]string{
		fmt.Sprintf(`exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: echo, args: [%q]}`, credential): "",
		`username: u, password: p`: "has no token",
	} {
		kubeconfig := clitest.Context{Server: "https://127.0.0.1:1", User: user}.Kubeconfig(t)
		_, _, err := run(t, "status", "-n", "shop", "--kubeconfig", kubeconfig, "--server", p.URL)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got error %v, want %q", user, err, want)
		}
	}
	if seen := p.tokens(); len(seen) != 1 || seen[0] != "Bearer token-of-a-plugin" {
		t.Errorf("the page got %q, want only the plugin's token", seen)
	}
}

// TestPageRefuses checks that each error response from the page is explained, and that status 503 is retried.
func TestPageRefuses(t *testing.T) {
	tries := 0
	for want, answer := range map[string]http.HandlerFunc{
		"your token was rejected":                func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) },
		"you are not allowed to list pods":       func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) },
		"without --page":                         http.NotFound,
		"another service may be at that address": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "hello") },
		"for a different namespace": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"namespace":"bank"}`)
		},
		"": func(w http.ResponseWriter, r *http.Request) { // briefly overloaded
			if tries++; tries == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			serveShopOutages(w, r)
		},
	} {
		p := newPage(t, true, answer)
		_, _, err := run(t, "status", "--kubeconfig", ownersKubeconfig(t, "https://127.0.0.1:1"), "--server", p.URL)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
		if err != nil && strings.Contains(err.Error(), secretToken) {
			t.Errorf("the error contains the token: %v", err)
		}
	}
}

// TestForbidden checks that a denied command suggests --server, and that a user who may list cases does not need it.
func TestForbidden(t *testing.T) {
	fc := lostShop()
	api := clitest.NewAPIServer(t, clitest.Routes{"*": clitest.Forbidden})
	kubeconfig := ownersKubeconfig(t, api.URL)
	for _, args := range []string{"status", "history", "explain node-1", "report x", "status -n shop", "history --workload db"} {
		_, _, err := run(t, append(strings.Fields(args), "--kubeconfig", kubeconfig)...)
		if err == nil || !strings.Contains(err.Error(), "it is forbidden") || !strings.Contains(err.Error(), "nodefence status --namespace NAMESPACE --server https://") {
			t.Errorf("nodefence %s: got error %v, want the denial and a hint about --server", args, err)
		}
	}
	api.Set(fencingAPI+"fencingcases/"+fc.Name, clitest.JSON(fc))
	api.Set(fencingAPI+"fencingcases", clitest.JSON(&metav1.Table{
		TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "Table"}, ColumnDefinitions: []metav1.TableColumnDefinition{{Name: "State"}, {Name: "Namespaces"}},
		Rows: []metav1.TableRow{{Cells: []any{fc.Status.State, fc.Status.Namespaces}, Object: runtime.RawExtension{Object: &metav1.PartialObjectMetadata{ObjectMeta: fc.ObjectMeta}}}},
	}))
	out, _, err := run(t, "history", "-n", "bank", "--kubeconfig", kubeconfig)
	if err != nil || !strings.Contains(out, "statefulset/ledger") || strings.Contains(out, "shop") {
		t.Errorf("got error %v, want only the workloads of the namespace bank\n%s", err, out)
	}
}
