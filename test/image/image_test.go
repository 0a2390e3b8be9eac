package image

import (
	"bytes"
	"debug/elf"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/dockerfile2llb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

func TestLint(t *testing.T) {
	results := lintResults(t, dockerfile(t))
	if results.Error != nil {
		t.Error(results.Error.Message)
	}
	for _, w := range results.Warnings {
		t.Errorf("line %d: %s: %s", w.Location.Ranges[0].Start.Line, w.RuleName, w.Detail)
	}
	if bad := lintResults(t, []byte("FROM debian:bookworm AS Build\nENTRYPOINT run $undefined\n")); len(bad.Warnings) < 2 {
		t.Errorf("the linter finds nothing wrong with a bad Dockerfile: %+v", bad)
	}
}

// TestBuild checks that builds in two directories produce the same static binary, with the given version.
func TestBuild(t *testing.T) {
	args := map[string]string{"VERSION": "v1.2.3", "COMMIT": "0123abc", "COMMIT_DATE": "2026-12-01T00:00:00Z"}
	here := ocispecs.Platform{OS: runtime.GOOS, Architecture: runtime.GOARCH}
	steps, _ := convert(t, "build", here, args)
	from := buildContext(t)
	build := func() (string, []byte) {
		dir := t.TempDir()
		runSteps(t, steps, from, dir)
		program := filepath.Join(dir, "src", "bin", "nodefence")
		body, err := os.ReadFile(program)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(body, []byte(dir)) {
			t.Errorf("the binary contains its build path")
		}
		return program, body
	}
	program, first := build()
	if _, second := build(); !bytes.Equal(first, second) {
		t.Error("two builds of the same sources differ")
	}
	out, err := exec.CommandContext(t.Context(), program, "version", "-o", "json").Output()
	if err != nil {
		t.Fatal(err)
	}
	var got struct{ Version, Commit, CommitDate string }
	if err := json.Unmarshal(out, &got); err != nil || got.Version != args["VERSION"] || got.Commit != args["COMMIT"] || got.CommitDate != args["COMMIT_DATE"] {
		t.Errorf("built with %v, but the binary reports %s (error %v)", args, out, err)
	}
	if runtime.GOOS == "linux" {
		checkStatic(t, first)
	}
}

func checkStatic(t *testing.T, program []byte) {
	t.Helper()
	f, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
			t.Errorf("the program is not static: it has a segment %v", p.Type)
		}
	}
}

// TestPlatforms checks that the compiler runs on the builder's platform and cross-compiles for the target.
func TestPlatforms(t *testing.T) {
	tools := t.TempDir()
	script(t, tools, "make", `echo "$GOOS/$GOARCH $*"`)
	for _, p := range []ocispecs.Platform{amd64, arm64} {
		steps, _ := convert(t, "build", p, nil)
		for _, s := range steps {
			if s.GetSource() != nil && strings.HasPrefix(s.GetSource().Identifier, "docker-image:") && s.Platform.Architecture != amd64.Architecture {
				t.Errorf("target %s: got a compiler image for %s, want the builder's amd64", p.Architecture, s.Platform.Architecture)
			}
		}
		got := runSteps(t, steps, buildContext(t), t.TempDir(), "PATH="+tools+":"+os.Getenv("PATH"))
		if want := "linux/" + p.Architecture + " build\n"; got != want {
			t.Errorf("for %s: make runs as %q, want %q", p.Architecture, got, want)
		}
	}
}

func TestFlavours(t *testing.T) {
	targets, err := dockerfile2llb.ListTargets(t.Context(), dockerfile(t))
	if err != nil {
		t.Fatal(err)
	}
	last := targets.Targets[len(targets.Targets)-1]
	if last.Name != "slim" || last.Base != "scratch" {
		t.Errorf("the default image is %s from %s, want slim from scratch", last.Name, last.Base)
	}
	for _, target := range []string{"slim", "tools"} {
		_, config := convert(t, target, amd64, map[string]string{"VERSION": "v1.2.3", "COMMIT": "0123abc"})
		if !regexp.MustCompile(`^[1-9]\d*:[1-9]\d*$`).MatchString(config.User) {
			t.Errorf("%s: got the user %q, want numeric IDs, so that Kubernetes can verify runAsNonRoot", target, config.User)
		}
		if !slices.Equal(config.Entrypoint, []string{"/nodefence"}) || len(config.Cmd) > 0 {
			t.Errorf("%s: got the entrypoint %q and command %q, want only /nodefence", target, config.Entrypoint, config.Cmd)
		}
		if _, ok := config.ExposedPorts["9469/tcp"]; !ok {
			t.Errorf("%s: exposes %v, want 9469/tcp", target, config.ExposedPorts)
		}
		const label = "org.opencontainers.image."
		if config.Labels[label+"version"] != "v1.2.3" || config.Labels[label+"revision"] != "0123abc" || config.Labels[label+"licenses"] != "Apache-2.0" {
			t.Errorf("%s: got the labels %v, want the version, revision and licence", target, config.Labels)
		}
	}
}

// TestBases checks that the Go image has the version of releases, and that each base image can be pinned by digest.
func TestBases(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "make", "--silent", "--no-print-directory", "-C", root, "go-version").Output()
	if err != nil {
		t.Fatal(err)
	}
	version := strings.TrimSpace(string(out))
	steps, _ := convert(t, "tools", amd64, nil)
	if got := strings.Join(bases(steps), " "); !strings.Contains(got, "/golang:"+version+"-") || strings.Contains(got, "@") {
		t.Errorf("got the images %s, want Go %s and no digest", got, version)
	}
	pinned := "sha256:" + strings.Repeat("0a", 32)
	steps, _ = convert(t, "tools", amd64, map[string]string{"GO_DIGEST": pinned, "DEBIAN_DIGEST": pinned})
	for _, b := range bases(steps) {
		if !strings.HasSuffix(b, "@"+pinned) {
			t.Errorf("%s is not pinned by the digest that was given", b)
		}
	}
}

// TestBasesAreQualified checks that each base image names its registry, which Podman and Buildah require.
func TestBasesAreQualified(t *testing.T) {
	known := []string{"scratch"}
	stages := regexp.MustCompile(`(?m)^FROM (?:--\S+ )*(\S+) AS (\S+)$`).FindAllStringSubmatch(string(dockerfile(t)), -1)
	if len(stages) == 0 {
		t.Fatal("the Dockerfile has no stages")
	}
	for _, stage := range stages {
		base, name := stage[1], stage[2]
		base = strings.TrimPrefix(base, "${GO_DIGEST:+") // Without a digest, this is an earlier stage.
		registry, _, hasPath := strings.Cut(base, "/")
		qualified := hasPath && strings.Contains(registry, ".")
		if !qualified && !slices.Contains(known, base) {
			t.Errorf("stage %s: the base image %s has no registry", name, base)
		}
		known = append(known, name)
	}
}

func script(t *testing.T, dir, name, body string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}

// TestLicensesAndSBOM checks that the image has the licences of Go and of linked modules, and that `make sbom` lists the
// modules.
func TestLicensesAndSBOM(t *testing.T) {
	dir := t.TempDir()
	steps, _ := convert(t, "licenses", amd64, map[string]string{"VERSION": "v1.2.3"})
	runSteps(t, steps, buildContext(t), dir)
	src := filepath.Join(dir, "src")
	for _, name := range []string{"go.LICENSE", "github.com/nodefence/nodefence/LICENSE", "k8s.io/client-go/LICENSE"} {
		if body, err := os.ReadFile(filepath.Join(src, "bin", "licenses", name)); err != nil || len(body) < 500 {
			t.Errorf("%s has %d bytes (error %v), want at least 500", name, len(body), err)
		}
	}
	if out, err := exec.CommandContext(t.Context(), "make", "-C", src, "sbom", "VERSION=v1.2.3").CombinedOutput(); err != nil {
		t.Fatalf("make sbom: %v\n%s", err, out)
	}
	body, err := os.ReadFile(filepath.Join(src, "bin", "nodefence.cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	var bom struct {
		BOMFormat  string
		Metadata   struct{ Component struct{ Version string } }
		Components []struct{ Name, Version string }
	}
	if err := json.Unmarshal(body, &bom); err != nil {
		t.Fatal(err)
	}
	if bom.BOMFormat != "CycloneDX" || bom.Metadata.Component.Version != "v1.2.3" || !slices.ContainsFunc(bom.Components, func(c struct{ Name, Version string }) bool {
		return c.Name == "k8s.io/client-go" && c.Version != ""
	}) {
		t.Errorf("got %d components in format %s for version %s, want client-go in CycloneDX for v1.2.3", len(bom.Components), bom.BOMFormat, bom.Metadata.Component.Version)
	}
}
