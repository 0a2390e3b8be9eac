package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/version"
)

const (
	rookConfigMap = "rook-ceph-operator-config"
	rookSetting   = "ROOK_WATCH_FOR_NODE_FAILURE"
)

// rookEnabled finds a Rook operator that answers the out-of-service taint with a NetworkFence, for which it needs CSI-Addons.
func rookEnabled(ctx context.Context, s *toolScan, _ string) (string, error) {
	if s.versions[csiAddonsGroup] == "" {
		return "", nil
	}
	return s.findContainer(func(w *workload, c *corev1.Container) (bool, error) {
		isOperator := c.Name == "rook-ceph-operator" || slices.Contains(c.Args, "ceph") && slices.Contains(c.Args, "operator")
		_, tag := splitImage(c)
		release, _ := version.ParseGeneric(tag) // It is nil if the tag is not a version.
		unaffected := release != nil && !rookReadsTaint(release)
		if !isOperator || unaffected {
			return false, nil
		}
		watches, err := rookWatchesNodes(ctx, s, w, c)
		if watches && release == nil {
			return false, fmt.Errorf("the image of %s has no version tag", w)
		}
		return watches, err
	})
}

func rookReadsTaint(release *version.Version) bool {
	between := func(first, fixed string) bool {
		return release.AtLeast(version.MustParseGeneric(first)) && release.LessThan(version.MustParseGeneric(fixed))
	}
	return between("1.12.0", "1.14.12") || between("1.15.0", "1.15.4")
}

// rookWatchesNodes reads rookSetting as Rook does: from its ConfigMap, or else from its environment. The default is true.
func rookWatchesNodes(ctx context.Context, s *toolScan, w *workload, c *corev1.Container) (bool, error) {
	settings, err := s.configMap(ctx, w, rookConfigMap)
	if err != nil && !apierrors.IsNotFound(err) {
		return false, err
	}
	if value, set := settings[rookSetting]; set {
		return strings.EqualFold(value, "true"), nil
	}
	return !slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == rookSetting && isFalse(v.Value) }), nil
}
