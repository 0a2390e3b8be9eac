package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/x509"
	"debug/buildinfo"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"sigs.k8s.io/yaml"
)

const version = "v1.2.3"

var (
	built = flag.String("arch", defaultArchitectures, "Linux architectures to build; must include this machine's")
	cli   = flag.String("cli-platforms", defaultCLIPlatforms, "other platforms to build")
)

// args returns the arguments for a release of the sources in root.
func args(root, out, cliPlatforms string) []string {
	return []string{
		"-root", root, "-out", out, "-arch", *built, "-cli-platforms", cliPlatforms,
		"-pushed-image", imageRepository + ":" + version,
		"-version", version, "-commit", "0123abc", "-commit-date", "2026-12-01T01:00:00+01:00",
	}
}

// sourceCopy copies the sources to another directory, with new modification times, and returns that directory.
func sourceCopy(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "elsewhere")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	listed, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Fatal(err)
	}
	pack := exec.CommandContext(t.Context(), "tar", "-C", "../..", "--null", "--files-from=-", "--ignore-failed-read", "-c")
	pack.Stdin = bytes.NewReader(listed)
	all, err := pack.Output()
	if err != nil {
		t.Fatal(err)
	}
	unpack := exec.CommandContext(t.Context(), "tar", "-C", dir, "--touch", "-x")
	unpack.Stdin = bytes.NewReader(all)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack the sources: %v: %s", err, out)
	}
	return dir
}

// TestRelease builds a release, and verifies each part with the tools that read it.
func TestRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a release; skipped with -short")
	}
	platforms, err := parsePlatforms(*built, *cli)
	if err != nil {
		t.Fatal(err)
	}
	first := filepath.Join(t.TempDir(), "dist")
	if err := run(t.Context(), args("../..", first, *cli)); err != nil {
		t.Fatal(err)
	}
	t.Run("checksums", func(t *testing.T) {
		out := output(t, first, nil, "sha256sum", "--check", "--strict", "SHA256SUMS")
		if want := 4 + 2*len(platforms); strings.Count(out, ": OK") != want {
			t.Errorf("want %d files, got:\n%s", want, out)
		}
	})
	t.Run("program", func(t *testing.T) { checkProgram(t, first) })
	t.Run("image", func(t *testing.T) { checkImage(t, first) })
	t.Run("chart", func(t *testing.T) { checkChart(t, first) })
	t.Run("installation", func(t *testing.T) { passEndToEnd(t, "TestInstallFromRelease", "NODEFENCE_TEST_RELEASE="+first) })
	t.Run("manifests", func(t *testing.T) {
		if text := read(t, first, "nodefence_"+version+"_manifests.yaml"); !strings.Contains(text, "image: "+imageRepository+":"+version+"\n") || !strings.Contains(text, "kind: CustomResourceDefinition") {
			t.Error("the manifests lack this version's image or the CRDs")
		}
	})
	t.Run("plugin", func(t *testing.T) { checkPlugin(t, first, platforms) })
	t.Run("reproducible", func(t *testing.T) { checkReproducible(t, first) })
}

// checkReproducible builds the Linux files again from a copy of the sources. It shares Go's build
// cache with the first build, so it verifies the linking and packaging, not the compiler.
func checkReproducible(t *testing.T, first string) {
	t.Helper()
	second := filepath.Join(t.TempDir(), "dist")
	if err := run(t.Context(), args(sourceCopy(t), second, "")); err != nil {
		t.Fatal(err)
	}
	sums := read(t, first, "SHA256SUMS")
	for line := range strings.Lines(read(t, second, "SHA256SUMS")) {
		// The second plugin manifest lists fewer platforms.
		if !strings.HasSuffix(line, " nodefence.yaml\n") && !strings.Contains(sums, line) {
			t.Errorf("the second build has %sbut the first has:\n%s", line, sums)
		}
	}
}

// checkPlugin runs krew's validation, and checks that each archive has the files that krew would install from it.
func checkPlugin(t *testing.T, dir string, platforms []platform) {
	t.Helper()
	output(t, ".", nil, "go", "run", "sigs.k8s.io/krew/cmd/validate-krew-manifest@v0.4.3", "-skip-install", "-manifest", filepath.Join(dir, "nodefence.yaml"))
	var m manifest
	err := yaml.UnmarshalStrict([]byte(read(t, dir, "nodefence.yaml")), &m)
	if err != nil || len(m.Spec.Platforms) != len(platforms) {
		t.Fatalf("got %+v (%v), want the platforms %v", m.Spec.Platforms, err, platforms)
	}
	for _, p := range m.Spec.Platforms {
		name := path.Base(p.URI)
		if !strings.Contains(read(t, dir, "SHA256SUMS"), p.SHA256+"  "+name+"\n") {
			t.Errorf("%s: the checksum is not that in SHA256SUMS", name)
		}
		files := archived(t, dir, name)
		installed := map[string][]byte{}
		for _, f := range p.Files {
			installed[f["from"]] = files[f["from"]]
		}
		info, err := buildinfo.Read(bytes.NewReader(installed[p.Bin]))
		if err != nil || installed["LICENSE"] == nil {
			t.Fatalf("%s: krew would not install both LICENSE and the binary %s (%v)", name, p.Bin, err)
		}
		labels := p.Selector["matchLabels"]
		for _, want := range []debug.BuildSetting{{Key: "GOOS", Value: labels["os"]}, {Key: "GOARCH", Value: labels["arch"]}} {
			if !slices.Contains(info.Settings, want) {
				t.Errorf("%s: the binary was not built with %v", name, want)
			}
		}
		// Cobra links mousetrap only on Windows.
		windows := labels["os"] == "windows"
		if strings.HasSuffix(p.Bin, ".exe") != windows || (files["licenses/github.com/inconshreveable/mousetrap/LICENSE"] != nil) != windows {
			t.Errorf("%s: the name %s or the licences are those of another operating system", name, p.Bin)
		}
	}
}

// output runs a command in dir with additional environment variables, and returns its standard output.
func output(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	body, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// unpacked returns the files of a tar archive.
func unpacked(t *testing.T, from io.Reader) map[string][]byte {
	t.Helper()
	files, archive := map[string][]byte{}, tar.NewReader(from)
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		if files[h.Name], err = io.ReadAll(archive); err != nil {
			t.Fatal(err)
		}
	}
}

// archived returns the files of a compressed archive.
func archived(t *testing.T, dir, name string) map[string][]byte {
	t.Helper()
	z, err := gzip.NewReader(strings.NewReader(read(t, dir, name)))
	if err != nil {
		t.Fatal(err)
	}
	return unpacked(t, z)
}

// checkProgram installs the binary from this machine's archive, and runs a failover with it.
func checkProgram(t *testing.T, dir string) {
	t.Helper()
	name := "nodefence_" + version + "_linux_" + runtime.GOARCH + ".tar.gz"
	files := archived(t, dir, name)
	if files["LICENSE"] == nil || files["licenses/k8s.io/client-go/LICENSE"] == nil || files["licenses/go.LICENSE"] == nil {
		t.Error("licences are missing")
	}
	bin := t.TempDir()
	output(t, bin, nil, "tar", "-xzf", filepath.Join(dir, name), "nodefence")
	checkInstalled(t, filepath.Join(bin, "nodefence"), buildInfo{version, "0123abc", "2026-12-01T00:00:00Z"})
}

func checkImage(t *testing.T, dir string) {
	t.Helper()
	place := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "tar", "-C", place, "-xf", filepath.Join(dir, "nodefence_"+version+"_image.tar")).CombinedOutput(); err != nil {
		t.Fatalf("unpack the image: %v: %s", err, out)
	}
	outer, err := layout.ImageIndexFromPath(place)
	if err != nil {
		t.Fatal(err)
	}
	names, err := outer.IndexManifest()
	if err != nil || len(names.Manifests) != 1 || names.Manifests[0].Annotations["org.opencontainers.image.ref.name"] != version {
		t.Fatalf("got the index %+v (%v), want one manifest named after the version", names, err)
	}
	inner, err := outer.ImageIndex(names.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	all, err := inner.IndexManifest()
	if err != nil || len(all.Manifests) != len(strings.Split(*built, ",")) {
		t.Fatalf("got the index %+v (%v), want one manifest per architecture", all, err)
	}
	dockerfile := read(t, "../..", "Dockerfile")
	_, slim, _ := strings.Cut(dockerfile, "FROM scratch AS slim")
	for _, m := range all.Manifests {
		one, err := inner.Image(m.Digest)
		if err != nil {
			t.Fatal(err)
		}
		checkConfig(t, one, m.Platform.Architecture, slim)
		content := mutate.Extract(one)
		files := unpacked(t, content)
		_ = content.Close()
		if pool := x509.NewCertPool(); !pool.AppendCertsFromPEM(files[roots]) || files["nodefence"] == nil || files["nodefence-agent"] == nil || files["licenses/go.LICENSE"] == nil {
			t.Errorf("%s lacks certificates, the program or licences", m.Platform)
		}
	}
}

// checkConfig checks that the image's configuration matches the Dockerfile.
func checkConfig(t *testing.T, one v1.Image, arch, dockerfile string) {
	t.Helper()
	file, err := one.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	if file.Architecture != arch || file.OS != "linux" || !slices.Equal(file.Config.Entrypoint, []string{"/nodefence"}) {
		t.Errorf("got %+v, want linux/%s with the entrypoint /nodefence", file, arch)
	}
	want := []string{"USER " + file.Config.User + "\n", `ENTRYPOINT ["` + file.Config.Entrypoint[0] + `"]`}
	for port := range file.Config.ExposedPorts {
		want = append(want, "EXPOSE "+strings.TrimSuffix(port, "/tcp")+"\n")
	}
	for name, value := range file.Config.Labels {
		switch value {
		case version:
			value = "$VERSION"
		case "0123abc":
			value = "$COMMIT"
		}
		if name != "org.opencontainers.image.created" {
			want = append(want, name+`="`+value+`"`)
		}
	}
	for _, line := range want {
		if !strings.Contains(dockerfile, line) {
			t.Errorf("the image has %q, but the Dockerfile does not", line)
		}
	}
}

func checkChart(t *testing.T, dir string) {
	t.Helper()
	c, err := loader.LoadFile(filepath.Join(dir, "nodefence-"+strings.TrimPrefix(version, "v")+".tgz"))
	if err != nil {
		t.Fatal(err)
	}
	if c.Metadata.AppVersion != version || len(c.Templates) < 5 {
		t.Errorf("got %+v with %d templates, want appVersion %s and at least 5 templates", c.Metadata, len(c.Templates), version)
	}
}

// TestRefusals checks that invalid arguments are rejected before anything is built or removed.
func TestRefusals(t *testing.T) {
	home := t.TempDir()
	mine := filepath.Join(home, "thesis.txt")
	if err := os.WriteFile(mine, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"make release VERSION=v1.2.3":             {"-version", "55991fe-dirty", "-commit-date", "2026-12-01T00:00:00Z"},
		"invalid -cli-platforms":                  {"-cli-platforms", "darwin"},
		"invalid -commit-date":                    {"-version", version, "-commit-date", "yesterday"},
		"thesis.txt, which is not a release file": {"-version", version, "-commit-date", "2026-12-01T00:00:00Z", "-out", home},
	} {
		if err := run(t.Context(), args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
	if _, err := os.Stat(mine); err != nil {
		t.Error(err)
	}
}

// TestOnlyAPushedImageCountsAsPublished checks the chart and the manifests. checkInstalled checks the binary.
func TestOnlyAPushedImageCountsAsPublished(t *testing.T) {
	for pushed, want := range map[string]bool{"": false, "registry.example.com/fork/nodefence:" + version: false, imageRepository + ":" + version: true} {
		r := release{root: "../..", out: t.TempDir(), version: version, pushedImage: pushed}
		if err := errors.Join(r.check("2026-12-01T00:00:00Z"), r.chart(t.Context(), ""), r.manifests(t.Context(), t.TempDir())); err != nil {
			t.Fatal(err)
		}
		c, err := loader.LoadFile(r.file("nodefence-1.2.3.tgz"))
		if err != nil {
			t.Fatal(err)
		}
		warns := strings.Contains(read(t, r.out, "nodefence_"+version+"_manifests.yaml"), "is not published")
		if got := c.Metadata.Annotations["nodefence.io/image-published"]; got != strconv.FormatBool(want) || warns == want {
			t.Errorf("%q: got the annotation %q and a warning in the manifests: %t, want published: %t", pushed, got, warns, want)
		}
	}
}
