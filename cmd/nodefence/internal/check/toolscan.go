package check

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
)

// toolScan reads the objects by which failover tools are recognised.
type toolScan struct {
	api rest.Interface
	// versions has the preferred version of each API group.
	versions map[string]string
	// workloads holds the Deployments and DaemonSets, and workloadsErr is why some are missing.
	workloads    []workload
	workloadsErr error
}

// workload is the part of a Deployment or DaemonSet that identifies a tool.
type workload struct {
	kind     string
	Metadata struct{ Namespace, Name string } `json:"metadata"`
	Spec     struct {
		Replicas *int32                 `json:"replicas"`
		Template corev1.PodTemplateSpec `json:"template"`
	} `json:"spec"`
}

func (w *workload) String() string {
	return w.kind + " " + w.Metadata.Namespace + "/" + w.Metadata.Name
}

// discover reads the API groups and the workloads. It fails only if the groups are unreadable.
func (s *toolScan) discover(ctx context.Context) error {
	var groups metav1.APIGroupList
	if err := decode(ctx, s.api.Get().AbsPath("/apis"), &groups); err != nil {
		return fmt.Errorf("list the API groups: %w", err)
	}
	s.versions = map[string]string{}
	for _, g := range groups.Groups {
		s.versions[g.Name] = g.PreferredVersion.Version
	}
	for _, kind := range []string{"Deployment", "DaemonSet"} {
		found, err := listAll[workload](ctx, s.api, "/apis/apps/v1/"+strings.ToLower(kind)+"s", "")
		for i := range found {
			found[i].kind = kind
		}
		s.workloads = append(s.workloads, found...)
		if s.workloadsErr == nil {
			s.workloadsErr = err
		}
	}
	return nil
}

// findContainer describes the first workload that is not scaled to zero and has a matching
// container. Without a match, it returns any error that may have hidden one.
func (s *toolScan) findContainer(match func(*workload, *corev1.Container) (bool, error)) (string, error) {
	failure := s.workloadsErr
	for i := range s.workloads {
		w := &s.workloads[i]
		if w.Spec.Replicas != nil && *w.Spec.Replicas == 0 {
			continue
		}
		for k := range w.Spec.Template.Spec.Containers {
			found, err := match(w, &w.Spec.Template.Spec.Containers[k])
			if found {
				return "enabled in " + w.String(), nil
			}
			if err != nil {
				failure = err
			}
		}
	}
	return "", failure
}

// mountedFile returns the content of a file that a container mounts from a ConfigMap.
func (s *toolScan) mountedFile(ctx context.Context, w *workload, c *corev1.Container, file string) (string, error) {
	volumes := w.Spec.Template.Spec.Volumes
	for _, m := range c.VolumeMounts {
		below, mounted := strings.CutPrefix(path.Join("/", file)+"/", path.Clean(m.MountPath)+"/")
		i := slices.IndexFunc(volumes, func(v corev1.Volume) bool { return v.Name == m.Name && v.ConfigMap != nil })
		if !mounted || i < 0 {
			continue
		}
		data, err := s.configMap(ctx, w, volumes[i].ConfigMap.Name)
		if err != nil {
			return "", err
		}
		if text, ok := data[path.Join(m.SubPath, below)]; ok {
			return text, nil
		}
	}
	return "", fmt.Errorf("%s of %s is not a key of a mounted ConfigMap", file, w)
}

// configMap returns the data of a ConfigMap in the workload's namespace.
func (s *toolScan) configMap(ctx context.Context, w *workload, name string) (map[string]string, error) {
	var cm corev1.ConfigMap
	err := decode(ctx, s.api.Get().AbsPath("/api/v1/namespaces", w.Metadata.Namespace, "configmaps", name), &cm)
	return cm.Data, err
}

// listCustom lists a custom resource in all namespaces. It returns nothing if that is not installed.
func listCustom[T any](ctx context.Context, s *toolScan, group, resource, fields string) ([]T, error) {
	if s.versions[group] == "" {
		return nil, nil
	}
	all, err := listAll[T](ctx, s.api, path.Join("/apis", group, s.versions[group], resource), fields)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return all, err
}

// maxPages bounds a list, in case a server never stops paging.
const maxPages = 200

// listAll reads a collection page by page. On an error, it also returns the earlier pages.
func listAll[T any](ctx context.Context, api rest.Interface, collection, fields string) (all []T, _ error) {
	next := ""
	for range maxPages {
		var page struct {
			Metadata metav1.ListMeta `json:"metadata"`
			Items    []T             `json:"items"`
		}
		request := api.Get().AbsPath(collection).Param("limit", "500").Param("fieldSelector", fields).Param("continue", next)
		if err := decode(ctx, request, &page); err != nil {
			return all, err
		}
		all = append(all, page.Items...)
		if next = page.Metadata.Continue; next == "" {
			return all, nil
		}
	}
	return all, errors.New(collection + " has too many objects to check")
}

func decode[T any](ctx context.Context, request *rest.Request, into *T) error {
	result := request.SetHeader("Accept", runtime.ContentTypeJSON).Do(ctx)
	if err := result.Error(); err != nil {
		return err
	}
	body, _ := result.Raw() // its error is the one above
	return json.Unmarshal(body, into)
}
