package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/check"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/peers"
)

func configWith(t *testing.T, secret string) string {
	t.Helper()
	return clitest.File(t, "nodefence.yaml", strings.Replace(clitest.Config, "SECRET", secret, 1))
}

func TestCheckFileOnly(t *testing.T) {
	good := configWith(t, "good")
	out, errs, err := run(t, "check", "--config", good, "--file-only", "--kubeconfig", "/nonexistent")
	if err != nil || out != "" || errs != "configuration "+good+" is valid\n" {
		t.Errorf("good file: %q, %q, %v", out, errs, err)
	}
	bad := clitest.File(t, "bad.yaml", strings.Replace(clitest.Config, "credentials:", "credentials:\n    password: "+clitest.Canary, 1)+"  mode: fence\n")
	for _, output := range []string{"table", "json"} {
		out, errs, err = run(t, "check", "--config", bad, "--file-only", "-o", output)
		if clitest.ExitStatus(err) != cli.ExitFindings || out != "" {
			t.Errorf("bad file: %v, %q", err, out)
		}
		for _, want := range []string{bad + " is not valid", "line 7: providers[0].credentials.password: is not allowed, because this file is not secret", `groups[2].mode: "fence" is not a valid mode`, `did you mean "Fence"?`} {
			if !strings.Contains(errs, want) {
				t.Errorf("bad file: no %q in\n%s", want, errs)
			}
		}
		if strings.Contains(errs, clitest.Canary) {
			t.Errorf("a password shows:\n%s", errs)
		}
	}
	if _, _, err := run(t, "check", "--config", "/nonexistent/nodefence.yaml", "--file-only"); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "/nonexistent/nodefence.yaml") {
		t.Errorf("no file: %v", err)
	}
}

// TestCheckWithoutACluster: the check itself fails, which is not the same as a
// finding.
func TestCheckWithoutACluster(t *testing.T) {
	good := configWith(t, "good")
	_, errs, err := run(t, "check", "--config", good, "--kubeconfig", "/nonexistent/kubeconfig")
	if clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "--kubeconfig") || !strings.Contains(errs, "is valid") {
		t.Errorf("no kubeconfig: %v", err)
	}
	stopped := "http://" + peers.RequirePort(t).Address()
	kubeconfig := clitest.Kubeconfig(t, stopped)
	if _, _, err := run(t, "check", "--config", good, "--kubeconfig", kubeconfig); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), stopped) {
		t.Errorf("no API server: %v", err)
	}
}

// TestCheckFindings: what cannot be fenced is told node by node, with the reason,
// and which groups and nodes have nothing to do with each other.
func TestCheckFindings(t *testing.T) {
	kubeconfig := clitest.Kubeconfig(t, apiServer(t).URL)
	out, errs, err := run(t, "check", "--config", configWith(t, "good"), "--kubeconfig", kubeconfig, "-o", "json")
	if clitest.ExitStatus(err) != cli.ExitFindings {
		t.Errorf("%v, want status %d", err, cli.ExitFindings)
	}
	for _, want := range []string{
		"warning: group forgotten selects no node\n",
		"2 of 6 nodes belong to no group, so nodefence ignores them: control-1, control-2\n",
	} {
		if !strings.Contains(errs, want) {
			t.Errorf("no %q in\n%s", want, errs)
		}
	}
	var results []check.Result
	if err := json.Unmarshal([]byte(out), &results); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want := map[string]string{
		"node-bare":        "groups[0].machine.annotation: the Node has no annotation example.com/bmc",
		"node-both":        "the groups workers (groups[0].selector) and databases (groups[1].selector) both select it",
		"node-password":    "the address must not contain a user name or a password",
		"node-unreachable": "127.0.0.1:1",
	}
	if len(results) != len(want) {
		t.Errorf("%d rows, want %d:\n%s", len(results), len(want), out)
	}
	for _, r := range results {
		if w := want[r.Node]; w == "" || !strings.Contains(r.Message, w) || r.Fenceable || r.Reachable {
			t.Errorf("%+v, want %q", r, w)
		}
		if r.Node == "node-unreachable" && (r.Group != "workers" || r.Mode != "Confirm" || r.Provider != "bmcs" || r.Driver != "redfish" || r.Failure != "Unreachable") {
			t.Errorf("%+v", r)
		}
	}
	table, _, err := run(t, "check", "--config", configWith(t, "good"), "--kubeconfig", kubeconfig)
	machines, doubts, _ := strings.Cut(table, "\n\nProblems and warnings:\n")
	lines := strings.Split(machines, "\n")
	if clitest.ExitStatus(err) != cli.ExitFindings || len(lines) != 1+len(want) || !strings.Contains(doubts, "both select it") || !strings.HasPrefix(lines[0], "NODE") || !strings.Contains(lines[0], "FENCEABLE") {
		t.Errorf("%v\n%s", err, table)
	}
	if strings.Contains(out+errs+table, clitest.Canary) {
		t.Error("a password shows")
	}
}

// TestCheckNamesTheSecret: the message says which Secret, which key, and no value.
func TestCheckNamesTheSecret(t *testing.T) {
	kubeconfig := clitest.Kubeconfig(t, apiServer(t).URL)
	for secret, want := range map[string]string{
		"missing":     `the Secret fence/missing: read secret fence/missing: secrets "missing" not found`,
		"forbidden":   "the Secret fence/forbidden: read secret fence/forbidden: ",
		"no-password": "the Secret fence/no-password: the key password is missing",
		"empty":       "the Secret fence/empty: the key password is empty",
		"two-lines":   "the Secret fence/two-lines: the key password contains a line break",
	} {
		out, errs, err := run(t, "check", "--config", configWith(t, secret), "--kubeconfig", kubeconfig, "-o", "json")
		if clitest.ExitStatus(err) != cli.ExitFindings || strings.Contains(out+errs, clitest.Canary) {
			t.Errorf("%s: %v\n%s%s", secret, err, out, errs)
		}
		var results []check.Result
		if err := json.Unmarshal([]byte(out), &results); err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			if r.Node == "node-unreachable" && !strings.Contains(r.Message, want) {
				t.Errorf("%s: %q, want %q", secret, r.Message, want)
			}
		}
	}
}

func TestCheckOfAnEmptyCluster(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if clitest.ServeVersion(w, r) {
			return
		}
		if _, err := w.Write([]byte(`{"kind":"NodeList","apiVersion":"v1","items":[]}`)); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	out, errs, err := run(t, "check", "--config", configWith(t, "good"), "--kubeconfig", clitest.Kubeconfig(t, server.URL), "-o", "json")
	if err != nil || out != "[]\n" || strings.Count(errs, "selects no node") != 3 {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
}

// apiServer has nodes and Secrets, and nothing else.
func apiServer(t *testing.T) *httptest.Server {
	t.Helper()
	node := func(name, address string, labels ...string) corev1.Node {
		n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{}}}
		n.Status.NodeInfo.SystemUUID = "4c4c4544-0039-5910-804a-b9c04f4c3632"
		for i := 0; i < len(labels); i += 2 {
			n.Labels[labels[i]] = labels[i+1]
		}
		if address != "" {
			n.Annotations = map[string]string{"example.com/bmc": address}
		}
		return n
	}
	nodes := corev1.NodeList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}, Items: []corev1.Node{
		node("control-2", ""), node("control-1", "127.0.0.1:1"),
		node("node-unreachable", "127.0.0.1:1", "role", "worker"),
		node("node-bare", "", "role", "worker"),
		node("node-both", "127.0.0.1:1", "role", "worker", "pool", "db"),
		node("node-password", "https://root:"+clitest.Canary+"@127.0.0.1:1", "pool", "db"),
	}}
	secret := func(data map[string][]byte) corev1.Secret {
		return corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, Data: data}
	}
	objects := map[string]any{
		"/api/v1/nodes":                                nodes,
		"/api/v1/namespaces/fence/secrets/good":        secret(map[string][]byte{"username": []byte("root"), "password": []byte(clitest.Canary)}),
		"/api/v1/namespaces/fence/secrets/no-password": secret(map[string][]byte{"username": []byte("root"), "pasword": []byte(clitest.Canary)}),
		"/api/v1/namespaces/fence/secrets/empty":       secret(map[string][]byte{"username": []byte(clitest.Canary), "password": nil}),
		"/api/v1/namespaces/fence/secrets/two-lines":   secret(map[string][]byte{"username": []byte("root"), "password": []byte(clitest.Canary + "\n" + clitest.Canary)}),
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if clitest.ServeVersion(w, r) {
			return
		}
		o, ok := objects[r.URL.Path]
		if !ok {
			name := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
			code, reason, text := http.StatusNotFound, metav1.StatusReasonNotFound, `secrets "`+name+`" not found`
			if name == "forbidden" {
				code, reason, text = http.StatusForbidden, metav1.StatusReasonForbidden, "secrets is forbidden"
			}
			w.WriteHeader(code)
			o = metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: text}
		}
		if err := json.NewEncoder(w).Encode(o); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	return server
}

// TestCheckOfAnOldCluster: where the taint does nothing, no mode that sets it is fine.
func TestCheckOfAnOldCluster(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/version" {
			t.Errorf("asked for %s", r.URL)
		}
		_, _ = fmt.Fprint(w, `{"major":"1","minor":"25","gitVersion":"v1.25.16"}`)
	}))
	defer server.Close()
	_, errs, err := run(t, "check", "--config", configWith(t, "good"), "--kubeconfig", clitest.Kubeconfig(t, server.URL))
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, "1.26") {
		t.Errorf("%v\n%s", err, errs)
	}
}

// TestConfigurationFromStdin: wherever a file is read, - is the standard input.
func TestConfigurationFromStdin(t *testing.T) {
	sample, err := os.Open("../../config/samples/observe.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer sample.Close()
	stdin := os.Stdin
	os.Stdin = sample
	defer func() { os.Stdin = stdin }()
	if out, errs, err := run(t, "check", "--config", "-", "--file-only"); err != nil {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
	if _, errs, err := run(t, "check", "--config", "-", "--file-only"); clitest.ExitStatus(err) == 0 || !strings.Contains(errs, "standard input") {
		t.Errorf("at its end: %v, %s", err, errs)
	}
}

// TestDoubtfulTemplate: one that fails only for some notices is accepted, as it always was, and people are warned.
func TestDoubtfulTemplate(t *testing.T) {
	for template, warned := range map[string]bool{"{{.Title}}": false, "{{.Title}}{{if .Again}}{{.Tittle}}{{end}}": true, "{{.Title}}{{if .Cluster}}{{.Clustr}}{{end}}": true} {
		cfg := clitest.File(t, "nodefence.yaml", `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {file: /etc/bmc.yaml}}
groups:
- {name: all, selector: {}, provider: bmcs, machine: {annotation: example.com/bmc}}
notifications:
- {name: oncall, kind: Webhook, url: "http://127.0.0.1:1", cluster: prod, template: "`+template+`"}
`)
		_, errs, err := run(t, "check", "--file-only", "--config", cfg)
		if err != nil || strings.Contains(errs, "warning: the template of channel oncall fails for a notification of kind Held") != warned {
			t.Errorf("%s: %v %s", template, err, errs)
		}
	}
}
