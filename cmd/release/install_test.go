package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// buildInfo is the part of the output of `nodefence version` that identifies the sources.
type buildInfo struct{ Version, Commit, CommitDate string }

// TestGoInstall commits the sources to a temporary repository, and installs that commit as a user
// would. Unlike a build in the checkout, this fails on a replace directive, and on an embedded file
// that a module archive omits.
func TestGoInstall(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the binary; skipped with -short")
	}
	const date = "2026-12-01T10:20:30Z"
	repository := sourceCopy(t)
	git := []string{"GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_DATE=" + date, "GIT_COMMITTER_DATE=" + date}
	output(t, repository, git, "sh", "-ec", "git init; git add --all --force; git -c user.name=Test -c user.email=test@example.com commit --quiet --message Test")
	commit := strings.TrimSpace(output(t, repository, git, "git", "rev-parse", "HEAD"))

	// A temporary module cache keeps the test's commit out of the user's cache, which serves the
	// dependencies instead of a proxy. They were verified against go.sum when they were downloaded.
	output(t, "../..", nil, "go", "mod", "download")
	downloads := filepath.Join(strings.TrimSpace(output(t, ".", nil, "go", "env", "GOMODCACHE")), "cache", "download")
	module := strings.TrimPrefix(source, "https://")
	bin := t.TempDir()
	env := []string{
		"GOBIN=" + bin, "GOMODCACHE=" + t.TempDir(), "GOPROXY=file://" + downloads, "GOSUMDB=off", "GOPRIVATE=" + module, "GONOPROXY=" + module,
		"GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + repository + ".insteadOf", "GIT_CONFIG_VALUE_0=" + source,
		// With the release's compiler settings, no dependency is compiled again.
		"CGO_ENABLED=0", "GOFLAGS=-trimpath -modcacherw",
	}
	output(t, bin, env, "go", "install", module+"/cmd/nodefence@"+commit)
	checkInstalled(t, filepath.Join(bin, "nodefence"), buildInfo{"v0.0.0-20261201102030-" + commit[:12], commit[:12], date})
}

// checkInstalled checks the version and the embedded manifests of an installed binary. It then runs
// a failover on a real control plane, with the binary as the controller.
func checkInstalled(t *testing.T, binary string, want buildInfo) {
	t.Helper()
	dir := filepath.Dir(binary)
	var got buildInfo
	err := json.Unmarshal([]byte(output(t, dir, nil, binary, "version", "-o", "json")), &got)
	if err != nil || got != want {
		t.Errorf("nodefence version reports %+v (%v), want %+v", got, err, want)
	}
	manifests := output(t, dir, []string{"KUBECONFIG=" + os.DevNull}, binary, "manifests", "--all")
	for _, kind := range []string{"CustomResourceDefinition", "ClusterRole", "ConfigMap", "Deployment"} {
		if !strings.Contains(manifests, "kind: "+kind+"\n") {
			t.Errorf("nodefence manifests --all prints no %s", kind)
		}
	}
	warnings := output(t, dir, []string{"KUBECONFIG=" + os.DevNull}, "sh", "-c", "./nodefence manifests --all 2>&1 >/dev/null")
	if pushed := want.Version == version; strings.Contains(strings.Join(strings.Fields(warnings), " "), "is not published") == pushed {
		t.Errorf("got the warnings %q, want one about the image: %t", warnings, !pushed)
	}
	passEndToEnd(t, "TestFastLane", "NODEFENCE_TEST_BUILT="+binary)
}

// passEndToEnd runs one test of test/e2e, which must not be skipped.
func passEndToEnd(t *testing.T, name string, env ...string) {
	t.Helper()
	out := output(t, "../..", env, "go", "test", "-tags=integration", "./test/e2e", "-vet=off", "-v", "-count=1", "-timeout=60m", "-run=^"+name+"$")
	if !strings.Contains(out, "--- PASS: "+name) {
		t.Errorf("%s did not run:\n%s", name, out)
	}
}
