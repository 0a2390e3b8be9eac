package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// manifests writes what `kubectl apply -k config/deploy` applies, with the image of this version.
func (r *release) manifests(_ context.Context, work string) error {
	dir, err := filepath.EvalSymlinks(work) // kustomize resolves symbolic links too
	if err != nil {
		return err
	}
	dir = filepath.Join(dir, "overlay")
	base, err := filepath.Rel(dir, filepath.Join(r.root, "config", "deploy"))
	if err != nil {
		return err
	}
	overlay := fmt.Sprintf("resources: [%s]\nimages: [{name: %s, newTag: %s}]\n", base, imageRepository, r.version)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(overlay), 0o644); err != nil {
		return err
	}
	all, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), dir)
	if err != nil {
		return err
	}
	text, err := all.AsYaml()
	if err != nil {
		return err
	}
	if !r.published() {
		text = append([]byte("# WARNING: the image in this file is not published. Replace it with one that you have pushed.\n"), text...)
	}
	return os.WriteFile(r.file("nodefence_"+r.version+"_manifests.yaml"), text, 0o644)
}
