package controlplane

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The versions that the nested modules binaries, older and oldest build. If the environment
// variable Older is set, tests use the API server, controller manager and scheduler of
// OlderVersion.
const (
	KubernetesVersion = "v1.37.2"
	OlderVersion      = "v1.34.4"
	OldestVersion     = "v1.24.17"
	Older             = "NODEFENCE_TEST_OLDER"
)

// Binaries are the paths of the built programs.
type Binaries struct {
	Dir                                           string
	Etcd, APIServer, ControllerManager, Scheduler string
	Kubectl, CSIAttacher, LabCSI, HollowNode      string
}

// recipe is a nested module and the programs that it builds.
type recipe struct {
	module, kubernetes string
	packages           []program
	// toolchain is the Go version to build with, or empty for the current one.
	toolchain string
}

type program struct{ binary, path string }

var (
	controlPlane = []program{
		{"kube-apiserver", "k8s.io/kubernetes/cmd/kube-apiserver"},
		{"kube-controller-manager", "k8s.io/kubernetes/cmd/kube-controller-manager"},
		{"kube-scheduler", "k8s.io/kubernetes/cmd/kube-scheduler"},
	}
	newest = recipe{module: "binaries", kubernetes: KubernetesVersion, packages: append(slices.Clone(controlPlane),
		program{"server", "go.etcd.io/etcd/server/v3"},
		program{"kubectl", "k8s.io/kubernetes/cmd/kubectl"},
		program{"csi-attacher", "github.com/kubernetes-csi/external-attacher/v4/cmd/csi-attacher"},
		program{"hollow-node", "./cmd/hollow-node"},
		program{"lab-csi", "./cmd/lab-csi"},
	)}
	older = recipe{module: "older", kubernetes: OlderVersion, packages: controlPlane}
	// Its dependencies do not compile with current Go.
	oldest = recipe{module: "oldest", kubernetes: OldestVersion, packages: controlPlane[:2], toolchain: "go1.20.14"}
)

func in(dir string) Binaries {
	at := func(name string) string { return filepath.Join(dir, name) }
	return Binaries{
		Dir: dir, Etcd: at("server"), APIServer: at("kube-apiserver"), ControllerManager: at("kube-controller-manager"),
		Scheduler: at("kube-scheduler"), Kubectl: at("kubectl"), CSIAttacher: at("csi-attacher"), LabCSI: at("lab-csi"), HollowNode: at("hollow-node"),
	}
}

// CacheDir returns the directory for built programs: $NODEFENCE_CACHE, or nodefence in the user's
// cache directory.
func CacheDir() (string, error) {
	if dir := os.Getenv("NODEFENCE_CACHE"); dir != "" {
		return dir, nil
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find a cache directory (set NODEFENCE_CACHE): %w", err)
	}
	return filepath.Join(dir, "nodefence"), nil
}

// EnsureBinaries builds the programs unless they are cached. The cache key covers all build inputs.
func EnsureBinaries(ctx context.Context, progress io.Writer) (Binaries, error) {
	dir, err := newest.ensure(ctx, progress)
	if err != nil || os.Getenv(Older) == "" {
		return in(dir), err
	}
	old, err := older.ensure(ctx, progress)
	b := in(dir)
	o := in(old)
	b.APIServer = o.APIServer
	b.ControllerManager = o.ControllerManager
	b.Scheduler = o.Scheduler
	return b, err
}

// OldestBinaries is like EnsureBinaries, with the API server and controller manager of
// OldestVersion and no scheduler.
func OldestBinaries(ctx context.Context, progress io.Writer) (Binaries, error) {
	dir, err := newest.ensure(ctx, progress)
	if err != nil {
		return Binaries{}, err
	}
	old, err := oldest.ensure(ctx, progress)
	b := in(dir)
	b.APIServer = in(old).APIServer
	b.ControllerManager = in(old).ControllerManager
	b.Scheduler = ""
	return b, err
}

// ensure builds the recipe if necessary, and returns its directory.
func (r recipe) ensure(ctx context.Context, progress io.Writer) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	module := filepath.Join(root, "test", "controlplane", r.module)
	key, err := r.cacheKey(module)
	if err != nil {
		return "", err
	}
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "controlplane", key)
	if r.complete(dir) {
		return dir, nil
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", err
	}
	unlock, err := lock(ctx, dir+".lock", "the control plane", progress)
	if err != nil {
		return "", err
	}
	defer unlock()
	if r.complete(dir) {
		return dir, nil // Another process built it meanwhile.
	}
	return dir, r.build(ctx, module, dir, progress)
}

func (r recipe) complete(dir string) bool {
	for _, p := range r.packages {
		if info, err := os.Stat(filepath.Join(dir, p.binary)); err != nil || info.Size() == 0 {
			return false
		}
	}
	return true
}

// build builds in a temporary directory and renames it to dir, so that an interrupted build leaves
// no partial result.
func (r recipe) build(ctx context.Context, module, dir string, progress io.Writer) error {
	work, err := os.MkdirTemp(filepath.Dir(dir), ".building-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	staging := filepath.Join(work, "bin")
	if err := os.Mkdir(staging, 0o755); err != nil {
		return err
	}
	begin := time.Now()
	fmt.Fprintf(progress, "Building Kubernetes %s and the supporting test programs from Go modules into %s.\n", r.kubernetes, dir)
	fmt.Fprintln(progress, "This takes 10 to 15 minutes on two cores. Later runs use the cached result.")
	if err := r.goBuild(ctx, module, staging, work, begin, progress); err != nil {
		return fmt.Errorf("build Kubernetes %s: %w", r.kubernetes, err)
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.Rename(staging, dir); err != nil {
		return err
	}
	fmt.Fprintf(progress, "  done in %s\n", time.Since(begin).Round(time.Second))
	return nil
}

// goBuild builds all programs with one command, so that downloading and linking run in parallel.
func (r recipe) goBuild(ctx context.Context, module, out, work string, begin time.Time, progress io.Writer) error {
	version := strings.Split(strings.TrimPrefix(r.kubernetes, "v"), ".")
	flags := "-s -w"
	// Old API servers report the version in the second package.
	for _, of := range []string{"k8s.io/component-base/version", "k8s.io/client-go/pkg/version"} {
		flags += fmt.Sprintf(" -X %s.gitVersion=%s -X %s.gitMajor=%s -X %s.gitMinor=%s", of, r.kubernetes, of, version[0], of, version[1])
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags", flags, "-o", out+"/")
	for _, quoted := range GoFlags() {
		cmd.Args = append(cmd.Args, strings.Trim(quoted, "'"))
	}
	for _, p := range r.packages {
		cmd.Args = append(cmd.Args, p.path)
	}
	cmd.Dir = module
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=", "GOTMPDIR="+work)
	if r.toolchain != "" {
		cmd.Env = append(cmd.Env, "GOTOOLCHAIN="+r.toolchain)
	}
	OwnGroup(cmd)
	var errs strings.Builder
	cmd.Stdout = &errs
	cmd.Stderr = &errs
	done := make(chan error, 1)
	go func() { done <- cmd.Run() }()
	tick := time.NewTicker(15 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			fmt.Fprintf(progress, "  still building (%s elapsed)\n", time.Since(begin).Round(time.Second))
		case err := <-done:
			if err != nil && ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				return fmt.Errorf("%w\n%s", err, tail(errs.String(), 30))
			}
			return nil
		}
	}
}

// Root returns the root of the source tree that contains the working directory.
func Root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "test", "controlplane", newest.module, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("cannot find test/controlplane/binaries: run this command from the nodefence source tree")
		}
		dir = parent
	}
}

func (r recipe) cacheKey(module string) (string, error) {
	h := sha256.New()
	fmt.Fprintln(h, runtime.Version(), runtime.GOOS, runtime.GOARCH, GoFlags())
	err := filepath.WalkDir(module, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(module, path)
		if err != nil {
			return err
		}
		body, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		fmt.Fprintf(h, "%s %d\n%s\n", rel, len(body), body)
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("read %s: %w", module, err)
	}
	return fmt.Sprintf("%s-%x", r.kubernetes, h.Sum(nil)[:6]), nil
}

// lock waits for an exclusive lock on path.
func lock(ctx context.Context, path, what string, progress io.Writer) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	told := false
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil // Closing releases the lock.
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			_ = f.Close()
			return nil, fmt.Errorf("lock %s: %w", path, err)
		}
		if !told {
			fmt.Fprintf(progress, "Waiting for another process to finish building %s ...\n", what)
			told = true
		}
		select {
		case <-ctx.Done():
			_ = f.Close()
			return nil, context.Cause(ctx)
		case <-time.After(time.Second):
		}
	}
}

func tail(text string, lines int) string {
	all := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}
