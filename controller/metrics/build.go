package metrics

import "github.com/prometheus/client_golang/prometheus"

// Build says what a program was built from.
type Build struct {
	Version    string `json:"version"`
	Commit     string `json:"commit,omitempty"`
	CommitDate string `json:"commitDate,omitempty"`
	// Modified says that there were changes that had not been committed.
	Modified  bool   `json:"modified,omitempty"`
	GoVersion string `json:"goVersion"`
	Platform  string `json:"platform"`
}

// RegisterBuild registers the metric that tells which build runs.
func RegisterBuild(r prometheus.Registerer, b Build) error {
	g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "nodefence_build_info", Help: "Always 1. The labels identify the running build."},
		[]string{"version", "commit", "go_version"})
	g.WithLabelValues(b.Version, b.Commit, b.GoVersion).Set(1)
	return r.Register(g)
}
