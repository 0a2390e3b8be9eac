package story

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/nodefence/nodefence/test/controlplane"
)

// documented returns the YAML example in docs/detectors.md that contains words.
func documented(words string) (string, error) {
	root, err := controlplane.Root()
	if err != nil {
		return "", err
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "detectors.md"))
	if err != nil {
		return "", err
	}
	for _, block := range regexp.MustCompile("(?s)( *)```yaml(\n.*?)```").FindAllStringSubmatch(string(page), -1) {
		if strings.Contains(block[2], words) {
			return strings.ReplaceAll(block[2], "\n"+block[1], "\n"), nil
		}
	}
	return "", failf("docs/detectors.md has no example with %q", words)
}

// script runs kubectl in a cluster, and does nothing more after its first error.
type script struct {
	cluster   *controlplane.Cluster
	namespace string
	err       error
}

func (s *script) kubectl(ctx context.Context, args ...string) (out string) {
	if s.err == nil {
		flags := []string{"--kubeconfig", s.cluster.Kubeconfig(), "--cache-dir", filepath.Join(s.cluster.Dir, "kubectl"), "--namespace", s.namespace}
		out, s.err = output(ctx, s.cluster.Binaries().Kubectl, append(flags, args...)...)
	}
	return out
}

func (s *script) apply(ctx context.Context, objects string) {
	file := filepath.Join(s.cluster.Dir, "objects.yaml")
	if s.err == nil {
		s.err = os.WriteFile(file, []byte(objects), 0o600)
	}
	s.kubectl(ctx, "apply", "-f", file)
}

// install applies manifests as the binary prints them.
func (s *script) install(ctx context.Context, w *World, files ...string) {
	objects := ""
	if s.err == nil {
		objects, s.err = output(ctx, w.binary, append([]string{"manifests"}, files...)...)
	}
	s.apply(ctx, objects)
}

// account creates a service account, and returns the path of its kubeconfig.
func (s *script) account(ctx context.Context, name string) string {
	file := filepath.Join(s.cluster.Dir, s.namespace+"-"+name+".kubeconfig")
	s.kubectl(ctx, "create", "serviceaccount", name)
	if s.err != nil {
		return ""
	}
	cfg, err := s.cluster.ServiceAccountConfig(ctx, s.namespace, name)
	if err == nil {
		err = controlplane.WriteKubeconfig(cfg, file)
	}
	s.err = err
	return file
}

// do runs step, unless an earlier step has failed.
func (s *script) do(step func() error) {
	if s.err == nil {
		s.err = step()
	}
}
