package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestMakeImage checks that `make image` uses the first container engine that works, and otherwise says what to install.
func TestMakeImage(t *testing.T) {
	t.Chdir(root)
	const (
		noDaemon = "exit 1"
		// Docker 20.10, as in Debian 12, uses its legacy builder unless it is asked for BuildKit.
		docker20 = `[ "$1" != build ] || [ "$DOCKER_BUILDKIT" = 1 ] || { echo 'failed to parse platform'; exit 1; }; echo "docker got $*"`
		rejects  = `[ "$1" != build ] || exit 125`
		works    = `echo "podman got $*"`
		built    = " got build --target tools --tag nodefence:v1-tools --build-arg VERSION=v1 --build-arg COMMIT=c --build-arg COMMIT_DATE=d .\n"
	)
	for name, c := range map[string]struct {
		engines map[string]string
		builds  bool
		want    string
	}{
		"no engine":             {map[string]string{"docker": noDaemon}, false, "neither docker (with its daemon running) nor podman nor buildah is available"},
		"Docker 20.10":          {map[string]string{"docker": docker20, "podman": rejects}, true, "docker" + built},
		"Docker without buildx": {map[string]string{"docker": rejects, "podman": works}, false, "docker-buildx"},
		"Podman 4":              {map[string]string{"docker": noDaemon, "podman": works}, true, "podman" + built},
		"Podman 3":              {map[string]string{"podman": rejects}, false, "Podman 4 or later"},
	} {
		cmd := exec.CommandContext(t.Context(), "make", "image", "VERSION=v1", "COMMIT=c", "COMMIT_DATE=d", "FLAVOUR=tools")
		cmd.Env = []string{"PATH=" + pathWith(t, c.engines)}
		out, err := cmd.CombinedOutput()
		if (err == nil) != c.builds || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: got error %v, want success: %t, and %q in:\n%s", name, err, c.builds, c.want, out)
		}
	}
}

func TestMakePushUsesTheEngineThatBuilt(t *testing.T) {
	t.Chdir(root)
	const (
		image = "IMAGE=example.com/nodefence"
		works = `[ "$1" = version ] || echo "${0##*/} got $1 $2"`
	)
	for name, c := range map[string]struct {
		engines     map[string]string
		image, want string
		pushes      bool
	}{
		"Docker":         {map[string]string{"docker": works, "podman": works}, image, "docker got push example.com/nodefence:v1-tools\n", true},
		"no daemon":      {map[string]string{"docker": "exit 1", "buildah": works}, image, "buildah got push example.com/nodefence:v1-tools\n", true},
		"a failed build": {map[string]string{"docker": `[ "$1" != build ] || exit 1; ` + works}, image, "docker failed", false},
		"a denied push":  {map[string]string{"docker": `[ "$1" != push ] || { echo denied; exit 1; }`, "podman": works}, image, "denied", false},
		"no registry":    {map[string]string{"docker": works}, "COMMIT=c", "needs your registry", false},
	} {
		cmd := exec.CommandContext(t.Context(), "make", "push", c.image, "VERSION=v1", "FLAVOUR=tools")
		cmd.Env = []string{"PATH=" + pathWith(t, c.engines)}
		out, err := cmd.CombinedOutput()
		if (err == nil) != c.pushes || strings.Contains(string(out), "got push") != c.pushes || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: got error %v, want a push: %t, and %q in:\n%s", name, err, c.pushes, c.want, out)
		}
	}
}

// pathWith returns a directory with the given shell scripts and the programs that the Makefile needs, but no real container engine.
func pathWith(t *testing.T, scripts map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"sh", "grep"} {
		path, err := exec.LookPath(name)
		if err == nil {
			err = os.Symlink(path, filepath.Join(dir, name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for name, body := range scripts {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestToolsImageCanRunSSHAndTelnet reads the Dockerfile. The nightly workflow builds the image, and runs ssh in it.
func TestToolsImageCanRunSSHAndTelnet(t *testing.T) {
	t.Chdir(root)
	dockerfile, err := os.ReadFile("Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	_, stage, _ := strings.Cut(string(dockerfile), " AS tools\n")
	stage, _, _ = strings.Cut(stage, "\nFROM ")
	for pattern, why := range map[string]string{
		`(?m)^USER 65532:65532$`:              "runAsNonRoot needs a numeric user",
		`&& useradd --uid 65532 `:             "ssh exits unless its user is in /etc/passwd, and containerd adds no entry",
		`apt-get install .* openssh-client\b`: "agents run ssh",
		`apt-get install .* telnet\b`:         "agents run telnet",
	} {
		if !regexp.MustCompile(pattern).MatchString(stage) {
			t.Errorf("the stage tools does not match %s, but %s", pattern, why)
		}
	}
}
