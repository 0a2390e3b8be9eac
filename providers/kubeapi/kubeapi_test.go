package kubeapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const canary = "cAnArY-token"

// kubeconfig returns a valid kubeconfig after applying the given pairs of old and new strings.
func kubeconfig(replace ...string) string {
	return strings.NewReplacer(replace...).Replace(`apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://management.example.com:6443"}}]
users: [{name: u, user: {token: ` + canary + `}}]
`)
}

// TestKubeconfig checks that a kubeconfig from a Secret can name a server and an account, but cannot run a program
// or read a local file. No error may reveal its contents.
func TestKubeconfig(t *testing.T) {
	const server, token = `server: "https://management.example.com:6443"`, "token: " + canary
	for name, c := range map[string]struct{ text, want string }{
		"good":              {kubeconfig(), ""},
		"invalid YAML":      {"{" + canary, "not YAML"},
		"a password":        {canary, "not YAML"},
		"no context":        {kubeconfig("current-context: c", "current-context: d"), "no current context"},
		"no user":           {kubeconfig("user: u}", "user: "+canary+"}"), "lacks"},
		"plain HTTP":        {kubeconfig("https://", "http://"), "https://"},
		"not verified":      {kubeconfig(server, server+", insecure-skip-tls-verify: true"), "insecure-skip-tls-verify"},
		"a program":         {kubeconfig(token, "exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: "+canary+"}"), "program"},
		"a token file":      {kubeconfig(token, "tokenFile: /var/run/"+canary), "flatten"},
		"a CA file":         {kubeconfig(server, server+", certificate-authority: /etc/"+canary), "flatten"},
		"a key file":        {kubeconfig(token, token+", client-key: /etc/"+canary), "flatten"},
		"no credentials":    {kubeconfig(token, ""), "neither a token"},
		"a bad certificate": {kubeconfig(server, server+", certificate-authority-data: "+"Y0FuQXJZ"), "are unusable"},
	} {
		cl := Clients{now: time.Now}
		_, err := cl.Get(providers.Credentials{Username: credentialsKey, Password: c.text})
		if (c.want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		if err != nil && strings.Contains(err.Error(), canary) {
			t.Errorf("%s: the error reveals the kubeconfig's contents: %v", name, err)
		}
	}
}

// TestNoKubeconfig checks the error outside a pod when there is no kubeconfig.
func TestNoKubeconfig(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	cl := Clients{now: time.Now}
	if _, err := cl.Get(providers.Credentials{}); err == nil || !strings.Contains(err.Error(), "configure credentials for the provider") {
		t.Errorf("got %v, want the advice to configure credentials", err)
	}
}

func TestParseName(t *testing.T) {
	for address, want := range map[string]Name{
		"metal/host-1":                 {"metal", "host-1", ""},
		"metal3://metal/host-1":        {"metal", "host-1", ""},
		"metal3://metal/host-1/worker": {"metal", "host-1", "worker"},
		"metal/host-1/worker":          {}, "host-1": {}, "": {}, "/": {}, "metal/": {}, "metal/..": {}, "metal/a%2fb": {}, "metal/a?b": {},
		"Metal/host": {}, "metal3://metal/host/a/b": {}, "aws:///eu-west-1a/i-1": {}, "https://metal/host": {}, "metal/" + strings.Repeat("a", 300): {},
	} {
		got, err := ParseName("metal3", address, nil)
		if got != want || (err == nil) != (want != Name{}) {
			t.Errorf("%q: got %+v, %v; want %+v", address, got, err, want)
		}
	}
}

func TestExplain(t *testing.T) {
	status := func(code int32) error {
		return &apierrors.StatusError{ErrStatus: metav1.Status{Code: code, Message: "it says so"}}
	}
	for name, c := range map[string]struct {
		err  error
		want fencing.FailureKind
	}{
		"deadline":     {&url.Error{Op: "Get", URL: "https://x", Err: context.DeadlineExceeded}, fencing.TimedOut},
		"unauthorized": {status(http.StatusUnauthorized), fencing.Unauthorized},
		"forbidden":    {status(http.StatusForbidden), fencing.Forbidden},
		"not found":    {status(http.StatusNotFound), fencing.NotFound},
		"conflict":     {status(http.StatusConflict), fencing.Failed},
		"invalid":      {status(http.StatusUnprocessableEntity), fencing.Failed},
		"unavailable":  {status(http.StatusServiceUnavailable), fencing.Busy},
		"throttled":    {&url.Error{Op: "Get", URL: "https://x", Err: &busyError{429, time.Second}}, fencing.Busy},
		"no object":    {errors.New("couldn't get version/kind; json parse error"), fencing.Malformed},
	} {
		err := Explain("hosts a/b", fmt.Errorf("wrapped: %w", c.err))
		e := providers.ProblemOf(err)
		if e.Kind != c.want || !strings.HasPrefix(err.Error(), "hosts a/b: ") {
			t.Errorf("%s: got %s: %v; want %s", name, e.Kind, err, c.want)
		}
		if (name == "throttled") != (e.RetryAfter == time.Second) {
			t.Errorf("%s: got RetryAfter %s, want 1s only if throttled", name, e.RetryAfter)
		}
	}
	if Explain("x", nil) != nil || !IsConflict(Explain("x", status(409))) || !IsNotFound(Explain("x", status(404))) {
		t.Error("Explain did not preserve nil, a conflict or a not-found error")
	}
}

// TestTLSSettingsAreRejected checks that TLS settings are rejected. They would have no effect, because the kubeconfig
// configures TLS.
func TestTLSSettingsAreRejected(t *testing.T) {
	for _, s := range []providers.TLS{{Insecure: true}, {Fingerprint: "00"}, {CA: []byte("x")}} {
		if _, err := New("metal3", providers.Settings{TLS: s, Now: time.Now}, nil, nil); err == nil || !strings.Contains(err.Error(), "tls: ") {
			t.Errorf("%+v: got %v, want an error about tls", s, err)
		}
	}
}
