package main

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

func TestManifestsApplyOnlyValidSecrets(t *testing.T) {
	const account = "username: a\npassword: " + clitest.Canary + "\n"
	for name, k := range map[string]struct {
		config, account, flag string
		applied               []string
		err                   string
	}{
		"valid":            {appliedValues, account, "--secrets-only", []string{"/api/v1/namespaces/nodefence", "/api/v1/namespaces/nodefence/secrets/bmc"}, ""},
		"a repeated key":   {appliedValues + "  groups: []\n", account, "--secrets-only", nil, "appears twice"},
		"an empty account": {appliedValues, "", "--secrets-only", nil, "the file is empty"},
		"all manifests":    {appliedConfig, account, "--all", nil, "--apply needs --secrets-only"},
	} {
		var applied []string
		api := clitest.NewAPIServer(t, clitest.Routes{"PATCH *": clitest.Computed(func(r *http.Request) clitest.Response {
			body, _ := io.ReadAll(r.Body)
			if query := r.URL.Query(); query.Get("force") == "true" && query.Get("fieldManager") == "kubectl" {
				applied = append(applied, r.URL.Path)
			}
			return clitest.Text(string(body))
		})})
		out, errs, err := run(t, "manifests", k.flag, "--apply", "--config", clitest.File(t, "values.yaml", k.config),
			"--account", "bmc="+clitest.File(t, "bmc.yaml", k.account), "--kubeconfig", api.Kubeconfig)
		if (err == nil) != (k.err == "") || err != nil && !strings.Contains(err.Error(), k.err) {
			t.Errorf("%s: got the error %v, want %q", name, err, k.err)
		}
		api.Lock()
		if !slices.Equal(applied, k.applied) || strings.Contains(out, "data:") || strings.Contains(out+errs, clitest.Canary) {
			t.Errorf("%s: applied %q, want %q and no printed Secret:\n%s%s", name, applied, k.applied, out, errs)
		}
		api.Unlock()
	}
}

func TestManifestsApplyNamesTheContext(t *testing.T) {
	api := clitest.NewAPIServer(t, clitest.Routes{"PATCH *": clitest.Computed(func(r *http.Request) clitest.Response {
		body, _ := io.ReadAll(r.Body)
		return clitest.Text(string(body))
	})})
	cluster := secondCluster(t, api.URL)
	out, errs, err := run(t, "manifests", "--secrets-only", "--apply", "--config", clitest.File(t, "values.yaml", appliedValues),
		"--account", "bmc="+clitest.File(t, "bmc.yaml", "username: a\npassword: b\n"), "--kubeconfig", cluster.Kubeconfig, "--context", cluster.Context)
	if err != nil || !strings.Contains(out+errs, cluster.Context) {
		t.Errorf("got %q and the error %v, want the context %s", out+errs, err, cluster.Context)
	}
}
