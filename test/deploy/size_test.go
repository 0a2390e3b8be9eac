package deploy

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
	release "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/release/v1/util"
)

// TestDocumentedNodesFitInHelmsSecret checks that the chart leaves room for the documented number of nodes. Helm stores the
// chart, the values and the rendered objects in one Secret. TestHelmTakeover checks the same with a real Helm.
func TestDocumentedNodesFitInHelmsSecret(t *testing.T) {
	// reserve covers the release's timestamps and status.
	const reserve = 300
	for configCheck, nodes := range map[bool]int{false: 5000, true: 3000} {
		chart, values := loadChart(t, "{alerts: true, watchdog: {enabled: true}, detectors: true, fast: true, drain: true}")
		values["config"], values["configCheck"] = compress(t, pinnedNodes(nodes)), configCheck
		spare := corev1.MaxSecretSize - secretSize(t, newRelease(t, chart, values))
		t.Logf("with %d nodes and configCheck=%t, Helm's Secret has %d bytes to spare", nodes, configCheck, spare)
		if spare < reserve {
			t.Errorf("want at least %d bytes to spare; make the chart smaller, or document fewer nodes in docs/deployment.md", reserve)
		}
	}
}

// newRelease returns the release that Helm would store.
func newRelease(t *testing.T, chart *chartv2.Chart, values map[string]any) *release.Release {
	t.Helper()
	files, err := renderFiles(t, chart, "nodefence", values)
	if err != nil {
		t.Fatal(err)
	}
	stored := release.Release{Name: "nodefence", Namespace: "nodefence", Chart: chart, Config: values, Info: &release.Info{Notes: files[notes]}}
	delete(files, notes)
	hooks, manifests, err := util.SortManifests(files, nil, util.InstallOrder)
	if err != nil {
		t.Fatal(err)
	}
	stored.Hooks = hooks
	for _, m := range manifests {
		stored.Manifest += fmt.Sprintf("---\n# Source: %s\n%s\n", m.Name, m.Content)
	}
	return &stored
}

// pinnedNodes returns a configuration in which each node has a random serial number and fingerprint, which do not compress.
func pinnedNodes(count int) []byte {
	text := []byte(strings.Replace(minimal, "machine: {nodes: {a: 127.0.0.1}}", "machine:\n    nodes:", 1))
	for i := range count {
		fingerprint, serial := sha256.Sum256(fmt.Append(nil, i)), sha256.Sum256(fmt.Append(nil, "serial", i))
		text = fmt.Appendf(text, "      worker-%05d.rack-%03d.example.com: {address: 127.1.%d.%d, serial: CZ%X, fingerprint: %q}\n",
			i, i/40, i/250, i%250+1, serial[:4], strings.ReplaceAll(fmt.Sprintf("% X", fingerprint), " ", ":"))
	}
	return text
}

// secretSize returns the size of a release in Helm's encoding, which is compressed JSON.
func secretSize(t *testing.T, stored *release.Release) int {
	t.Helper()
	text, err := json.Marshal(stored)
	if err != nil {
		t.Fatal(err)
	}
	return len(compress(t, text))
}

// compress is like gzip -9 | base64.
func compress(t *testing.T, text []byte) string {
	t.Helper()
	var compressed bytes.Buffer
	w, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.Write(text)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(compressed.Bytes())
}
