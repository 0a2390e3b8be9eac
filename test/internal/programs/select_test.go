package programs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// machine is an empty cache, and directories for $KUBEBUILDER_ASSETS and $PATH. Its programs are
// scripts that print their version as those of Kubernetes 1.34.3 and etcd 3.4.16 do.
type machine struct {
	t                     *testing.T
	assets, first, second string
	pinned                build
}

func newMachine(t *testing.T) machine {
	t.Helper()
	m := machine{t: t, assets: t.TempDir(), first: t.TempDir(), second: t.TempDir()}
	t.Setenv("NODEFENCE_CACHE", t.TempDir())
	t.Setenv("KUBEBUILDER_ASSETS", m.assets)
	t.Setenv("PATH", m.first+":"+m.second)
	for _, name := range []string{Pinned, Older, "NODEFENCE_INSTALL"} {
		t.Setenv(name, "")
	}
	var err error
	m.pinned, err = newest.locate()
	must(t, err)
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m machine) script(path, body string) {
	m.t.Helper()
	must(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(m.t, os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o755))
}

func (m machine) put(dir, version string, names ...string) {
	m.t.Helper()
	for _, name := range names {
		body := `[ "$*" = --version ] && echo 'Kubernetes %s'`
		switch name {
		case etcd:
			body = `[ "$*" = --version ] && echo 'etcd Version: %s' && echo 'Go Version: go1.13.15'`
		case kubectl:
			body = `[ "$*" = "version --client" ] && echo 'Client Version: %s' && echo 'Kustomize Version: v5.7.1'`
		}
		m.script(filepath.Join(dir, name), fmt.Sprintf(body, version))
	}
}

func (m machine) cache(names ...string) {
	m.t.Helper()
	for _, name := range names {
		m.script(m.pinned.path(name), "exit 1")
	}
}

// conda adds a micromamba that installs Kubernetes and etcd, and returns a function that counts its runs.
func (m machine) conda() (runs func() int) {
	m.t.Helper()
	packages := m.t.TempDir()
	m.put(packages, "v1.34.3", apiServer, controllerManager, scheduler, kubectl)
	m.put(packages, "3.4.16", etcd)
	log := filepath.Join(m.t.TempDir(), "log")
	m.script(filepath.Join(m.second, "micromamba"), fmt.Sprintf(`PATH=/usr/bin:/bin; echo >>'%s'; mkdir "$5" && cp -r '%s' "$5/bin"`, log, packages))
	return func() int {
		text, _ := os.ReadFile(log) // The file does not exist before the first run.
		return len(text)
	}
}

// want checks the versions of the ready-made servers, etcd and kubectl, and returns the output.
func (m machine) want(versions string) string {
	m.t.Helper()
	var out strings.Builder
	s, err := Select(m.t.Context(), &out)
	must(m.t, err)
	var got []string
	for _, name := range replaceable {
		if slices.Contains(s.built(), name) {
			got = append(got, "pinned")
		} else {
			got = append(got, s.readyMade[name].text)
		}
	}
	if strings.Join(got, " ") != versions {
		m.t.Errorf("%v are %v, want %s\n%s", replaceable, got, versions, &out)
	}
	return out.String()
}

const allPinned = "pinned pinned pinned pinned pinned"

func TestSelect(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(machine)
		want    string
	}{
		"nothing is installed": {func(machine) {}, allPinned},
		"everything is installed": {func(m machine) {
			m.put(m.first, "v1.35.1+k3s1", servers...)
			m.put(m.second, "3.5.16", etcd)
			m.put(m.second, "v1.36.0", kubectl)
		}, "v1.35.1+k3s1 v1.35.1+k3s1 v1.35.1+k3s1 3.5.16 v1.36.0"},
		"KUBEBUILDER_ASSETS comes before PATH": {func(m machine) {
			m.put(m.assets, "v1.35.0", servers...)
			m.put(m.first, "v1.36.0", servers...)
		}, "v1.35.0 v1.35.0 v1.35.0 pinned pinned"},
		"an unsupported program does not hide a later one": {func(m machine) {
			m.put(m.first, "3.3.25", etcd)
			m.put(m.second, "3.6.0", etcd)
		}, "pinned pinned pinned 3.6.0 pinned"},
		"envtest of the pinned minor version": {func(m machine) {
			m.put(m.assets, "v1.37.0", apiServer, kubectl)
			m.put(m.assets, "3.6.4", etcd)
		}, "v1.37.0 pinned pinned 3.6.4 v1.37.0"},
		"envtest that is older than the pinned controllers": {func(m machine) {
			m.put(m.assets, "v1.35.0", apiServer, kubectl)
			m.put(m.assets, "3.6.4", etcd)
		}, "pinned pinned pinned 3.6.4 pinned"},
		"envtest does not hide a complete set": {func(m machine) {
			m.put(m.assets, "v1.36.0", apiServer, kubectl)
			m.put(m.first, "v1.34.0", apiServer, controllerManager, scheduler, kubectl)
		}, "v1.34.0 v1.34.0 v1.34.0 pinned v1.34.0"},
		"servers of different minor versions": {func(m machine) {
			m.put(m.first, "v1.34.0", apiServer, scheduler)
			m.put(m.first, "v1.35.0", controllerManager)
		}, allPinned},
		"the cached build comes first": {func(m machine) {
			m.put(m.assets, "v1.37.0", apiServer, controllerManager, scheduler, kubectl)
			m.put(m.assets, "3.6.4", etcd)
			m.cache(replaceable...)
		}, allPinned},
		"a cached server is not combined with older ones": {func(m machine) {
			m.put(m.first, "v1.34.0", servers...)
			m.cache(scheduler)
		}, allPinned},
		"pinned": {func(m machine) {
			m.put(m.first, "v1.37.0", servers...)
			m.t.Setenv(Pinned, "1")
		}, allPinned},
		"older": {func(m machine) {
			m.put(m.first, "3.6.4", etcd)
			m.t.Setenv(Older, "1")
		}, allPinned},
		"a relative directory": {func(m machine) {
			m.put(m.first, "3.6.4", etcd)
			here, err := os.Getwd()
			must(m.t, err)
			relative, err := filepath.Rel(here, m.first)
			must(m.t, err)
			m.t.Setenv("PATH", relative)
		}, allPinned},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			c.prepare(m)
			m.want(c.want)
		})
	}
}

// TestUnusableProgramsAreReported checks that each one is named once, with the cause.
func TestUnusableProgramsAreReported(t *testing.T) {
	for body, cause := range map[string]string{
		"echo Client Version: v1.33.9":                         "at least 1.34.0",
		"echo Client Version: v1.38.0":                         "less than 1.38.0",
		"echo Client Version: v2.35.0":                         "less than 1.38.0",
		"echo 'Client Version: v0.0.0-master+$Format:%H$'":     "at least 1.34.0",
		"echo Client Version: v1.34.0":                         "does not match",
		`echo 'Client Version: version.Info{Major:"1"}'`:       "found no version",
		"echo Client Version: v1.99999999999999999999.0":       "found no version",
		"printf %9999999s; echo; echo Client Version: v1.37.0": "found no version",
		"true":                                 "found no version",
		"echo Client Version: v1.37.0; exit 3": "exit status 3",
		"echo error while loading shared libraries >&2; exit 127": "shared libraries",
		"kill -KILL $$": "signal: killed",
	} {
		t.Run(cause, func(t *testing.T) {
			m := newMachine(t)
			path := filepath.Join(m.first, kubectl)
			m.script(path, body)
			must(t, os.Symlink(path, filepath.Join(m.second, kubectl)))
			out := m.want(allPinned)
			if !strings.Contains(out, "Not using "+path+": ") || strings.Count(out, cause) != 1 || len(out) > 1000 {
				t.Errorf("%s: got %.2000q, want at most 1,000 bytes that name the program, and the cause once", body, out)
			}
		})
	}
	m := newMachine(t)
	must(t, os.WriteFile(filepath.Join(m.first, etcd), []byte("for another architecture"), 0o755))
	must(t, os.Mkdir(filepath.Join(m.first, kubectl), 0o755))
	if out := m.want(allPinned); !strings.Contains(out, "exec format error") || !strings.Contains(out, "permission denied") {
		t.Errorf("got %q, want both an exec format error and a permission error", out)
	}
}

func TestCondaForge(t *testing.T) {
	const installed = "v1.34.3 v1.34.3 v1.34.3 3.4.16 v1.34.3"
	for name, c := range map[string]struct {
		prepare func(machine)
		want    string
		runs    int
	}{
		"is installed once":                {func(machine) {}, installed, 1},
		"replaces an incomplete set":       {func(m machine) { m.put(m.assets, "v1.36.0", apiServer, kubectl) }, installed, 1},
		"is not needed with other servers": {func(m machine) { m.put(m.first, "v1.36.0", servers...) }, "v1.36.0 v1.36.0 v1.36.0 pinned pinned", 0},
		"is not needed with a cache":       {func(m machine) { m.cache(servers...) }, allPinned, 0},
		"is disabled":                      {func(m machine) { m.t.Setenv("NODEFENCE_INSTALL", "no") }, allPinned, 0},
		"is not pinned":                    {func(m machine) { m.t.Setenv(Pinned, "1") }, allPinned, 0},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			runs := m.conda()
			c.prepare(m)
			m.want(c.want)
			m.want(c.want)
			if runs() != c.runs {
				t.Errorf("micromamba ran %d times, want %d", runs(), c.runs)
			}
		})
	}
	t.Run("a failed installation leaves nothing", func(t *testing.T) {
		m := newMachine(t)
		m.script(filepath.Join(m.second, "micromamba"), `/bin/mkdir -p "$5/bin"; echo the channel is unreachable; exit 1`)
		if out := m.want(allPinned); !strings.Contains(out, "the channel is unreachable") {
			t.Errorf("got %q, want micromamba's error message", out)
		}
		m.conda()
		m.want(installed)
	})
}

func TestInterruptedSelectionChoosesNothing(t *testing.T) {
	m := newMachine(t)
	m.put(m.first, "v1.37.0", servers...)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Select(ctx, io.Discard); !errors.Is(err, context.Canceled) {
		t.Errorf("Select returned %v, want context.Canceled", err)
	}
}

// TestBuildUsesReadyMadePrograms has no go in PATH, so any attempt to build fails.
func TestBuildUsesReadyMadePrograms(t *testing.T) {
	m := newMachine(t)
	m.put(m.first, "v1.35.2", apiServer, controllerManager, scheduler, kubectl)
	m.cache(etcd, "csi-attacher", "hollow-node", "lab-csi")
	for range 2 {
		s, err := Select(t.Context(), io.Discard)
		must(t, err)
		var out strings.Builder
		b, err := s.Build(t.Context(), &out)
		must(t, err)
		if b.APIServer != filepath.Join(m.first, apiServer) || b.Etcd != m.pinned.path(etcd) || b.Version != "v1.35.2" || !strings.Contains(out.String(), b.Scheduler) {
			t.Errorf("got %+v, want the cached etcd and the ready-made v1.35.2 servers, listed in this output:\n%s", b, &out)
		}
		entries, err := os.ReadDir(b.Dir)
		must(t, err)
		target, err := os.Readlink(filepath.Join(b.Dir, kubectl))
		if err != nil || len(entries) != 1 || target != filepath.Join(m.first, kubectl) {
			t.Errorf("the directory for PATH has %v, and its kubectl is %s (%v); want only a link to the ready-made kubectl", entries, target, err)
		}
	}
}

// TestCompleteBuildsOnlyWhatIsMissing builds a module of two small programs.
func TestCompleteBuildsOnlyWhatIsMissing(t *testing.T) {
	flags, err := GoFlags()
	must(t, err)
	b := build{
		recipe: recipe{kubernetes: KubernetesVersion, packages: map[string]string{etcd: "./server", "broken": "./broken"}},
		source: t.TempDir(), dir: filepath.Join(t.TempDir(), "key"), flags: flags,
	}
	for name, text := range map[string]string{
		"go.mod":         "module example.com/small\n",
		"server/main.go": "package main\nfunc main() {}\n",
		"broken/main.go": "package main\nfunc main() { unknown() }\n",
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(b.source, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(b.source, name), []byte(text), 0o644))
	}
	must(t, b.complete(t.Context(), []string{etcd}, io.Discard))
	var out strings.Builder
	err = b.complete(t.Context(), b.names(), &out)
	if err == nil || !strings.Contains(err.Error(), "undefined: unknown") || !strings.HasPrefix(out.String(), "Building broken from") {
		t.Errorf("got %v, want a compile error from building only the broken program; output:\n%s", err, &out)
	}
	if missing := b.missing(b.names()...); !slices.Equal(missing, []string{"broken"}) {
		t.Errorf("%v are missing, want only broken", missing)
	}
}

func TestSupportedVersionsAreThePinnedOnes(t *testing.T) {
	for pinned, minor := range map[string]int{OlderVersion: kubernetesFrom.minor(), KubernetesVersion: kubernetesBelow.minor() - 1} {
		if !strings.HasPrefix(pinned, fmt.Sprintf("v1.%d.", minor)) {
			t.Errorf("the range of ready-made versions ends at 1.%d, not at %s", minor, pinned)
		}
	}
}
