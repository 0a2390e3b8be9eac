package deploy

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	corev1 "k8s.io/api/core/v1"

	release "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/release/v1/util"
)

// TestLargestConfigurationFitsInHelmsSecret checks that the chart leaves room for a configuration of the documented maximum size.
// Helm stores the chart, the values and the rendered objects in one Secret. TestHelmTakeover checks the same with a real Helm.
func TestLargestConfigurationFitsInHelmsSecret(t *testing.T) {
	const (
		maxConfig = 460_000
		// reserve covers the release's timestamps and status, and configurations that compress slightly worse.
		reserve = 300
	)
	noise := make([]byte, (maxConfig-len("H4sI"))/4*3)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // It never fails.
	chart, values := loadChart(t, "{alerts: true, watchdog: {enabled: true}, detectors: true, fast: true, drain: true}")
	values["config"] = "H4sI" + base64.StdEncoding.EncodeToString(noise)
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
	spare := corev1.MaxSecretSize - secretSize(t, &stored)
	t.Logf("Helm's Secret has %d bytes to spare", spare)
	if spare < reserve {
		t.Errorf("want at least %d bytes to spare; make the chart smaller, for example by shortening the CRDs' descriptions", reserve)
	}
}

// secretSize returns the size of a release in Helm's encoding, which is JSON, then gzip, then base64.
func secretSize(t *testing.T, stored *release.Release) int {
	t.Helper()
	var compressed bytes.Buffer
	w, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(json.NewEncoder(w).Encode(stored), w.Close()); err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodedLen(compressed.Len())
}
