package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// licencesPath returns the directory of an operating system's licence texts in the work directory.
func licencesPath(work, goos string) string { return filepath.Join(work, "licenses", goos) }

// make runs a target of the Makefile, which defines how the binaries are built.
func (r *release) make(ctx context.Context, env []string, args ...string) error {
	args = append([]string{"--silent", "-C", r.root, "VERSION=" + r.version, "COMMIT=" + r.commit, "COMMIT_DATE=" + r.at.Format("2006-01-02T15:04:05Z07:00")}, args...)
	cmd := exec.CommandContext(ctx, "make", args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	return cmd.Run()
}

func (r *release) compile(ctx context.Context, work string) error {
	for _, p := range r.platforms {
		if err := r.make(ctx, []string{"GOOS=" + p.os, "GOARCH=" + p.arch}, "build", "OPTIMIZE=1", "PUSHED_IMAGE="+r.pushedImage, "BIN="+p.binary(work)); err != nil {
			return err
		}
	}
	return nil
}

// licences collects the licence texts that must be distributed, including Go's. The dependencies
// differ between operating systems.
func (r *release) licences(ctx context.Context, work string) error {
	done := map[string]bool{}
	for _, p := range r.platforms {
		if done[p.os] {
			continue
		}
		done[p.os] = true
		if err := r.make(ctx, nil, "license-texts", "LICENSES_OS="+p.os, "LICENSES="+licencesPath(work, p.os)); err != nil {
			return err
		}
	}
	return nil
}

// sbom writes a CycloneDX bill of materials for each binary.
func (r *release) sbom(ctx context.Context, work string) error {
	for _, p := range r.platforms {
		if err := r.make(ctx, nil, "bom", "BIN="+p.binary(work), "BOM="+r.file(r.name(p)+".cdx.json")); err != nil {
			return err
		}
	}
	return nil
}

// name returns the prefix of a platform's file names.
func (r *release) name(p platform) string { return "nodefence_" + r.version + "_" + p.String() }
