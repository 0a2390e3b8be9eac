package metrics

import "github.com/prometheus/client_golang/prometheus"

// Build identifies the source and toolchain of a binary.
type Build struct {
	Version    string `json:"version"`
	Commit     string `json:"commit,omitempty"`
	CommitDate string `json:"commitDate,omitempty"`
	// Modified is set if the source had uncommitted changes.
	Modified  bool   `json:"modified,omitempty"`
	GoVersion string `json:"goVersion"`
	Platform  string `json:"platform"`
}

// RegisterBuild registers nodefence_build_info.
func RegisterBuild(r prometheus.Registerer, b Build) error {
	g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "nodefence_build_info", Help: "Always 1. The labels identify the running build."},
		[]string{"version", "commit", "go_version"})
	g.WithLabelValues(b.Version, b.Commit, b.GoVersion).Set(1)
	return r.Register(g)
}
