package programs

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

const (
	// Pinned is the environment variable that rules out ready-made programs, if it is not empty.
	Pinned = "NODEFENCE_TEST_PINNED"
	// Older is the environment variable that selects the API server, controller manager and scheduler
	// of OlderVersion, if it is not empty. It implies Pinned.
	Older = "NODEFENCE_TEST_OLDER"
)

// Binaries are the paths of a control plane's programs.
type Binaries struct {
	// Dir is a directory for PATH. It contains kubectl, and none of the user's other programs.
	Dir                                           string
	Etcd, APIServer, ControllerManager, Scheduler string
	Kubectl, CSIAttacher, LabCSI, HollowNode      string
	// Version is the version that the API server reports.
	Version string
	// ReadyMade describes the programs that were not built from the pinned modules, one per line.
	ReadyMade string
}

// Selection records which programs are ready-made. The others are built from the pinned modules.
type Selection struct {
	pinned    build
	readyMade map[string]candidate
}

// Select chooses each program from the first source that has a suitable version:
//
//  1. the cached build from the pinned modules
//  2. $KUBEBUILDER_ASSETS, then $PATH
//  3. conda-forge, if the API server would otherwise have to be built
//  4. a new build from the pinned modules
func Select(ctx context.Context, progress io.Writer) (Selection, error) {
	pinned, err := newest.locate()
	if err != nil || os.Getenv(Pinned) != "" || os.Getenv(Older) != "" {
		return Selection{pinned: pinned}, err
	}
	wanted := pinned.missing(replaceable...)
	found := candidates{}
	found.search(ctx, wanted, append([]string{os.Getenv("KUBEBUILDER_ASSETS")}, filepath.SplitList(os.Getenv("PATH"))...), progress)
	chosen := found.compatible()
	if _, ok := chosen[apiServer]; !ok && slices.Contains(wanted, apiServer) {
		dir, err := fromCondaForge(ctx, progress)
		if err != nil {
			fmt.Fprintf(progress, "Not using conda-forge: %v\n", err)
		}
		found.search(ctx, wanted, []string{dir}, progress)
		chosen = found.compatible()
	}
	for _, name := range wanted {
		if _, ok := chosen[name]; !ok && len(found[name]) > 0 {
			fmt.Fprintf(progress, "Not using %s: version %s does not match the other Kubernetes programs that are available.\n", found[name][0].path, found[name][0].text)
		}
	}
	return Selection{pinned: pinned, readyMade: chosen}, context.Cause(ctx)
}

// built returns the names of the programs that come from the pinned modules.
func (s Selection) built() []string {
	return slices.DeleteFunc(s.pinned.names(), func(name string) bool {
		_, ok := s.readyMade[name]
		return ok
	})
}

// Build builds the programs that are neither ready-made nor cached, and reports which ones are used.
func (s Selection) Build(ctx context.Context, progress io.Writer) (Binaries, error) {
	if err := s.pinned.complete(ctx, s.built(), progress); err != nil {
		return Binaries{}, err
	}
	b, err := s.binaries()
	if err != nil {
		return Binaries{}, err
	}
	if os.Getenv(Older) != "" {
		old, err := older.ensure(ctx, progress)
		if err != nil {
			return Binaries{}, err
		}
		b.APIServer = old.path(apiServer)
		b.ControllerManager = old.path(controllerManager)
		b.Scheduler = old.path(scheduler)
		b.Version = OlderVersion
	}
	if b.ReadyMade == "" {
		fmt.Fprintf(progress, "Using Kubernetes %s, built from the pinned Go modules.\n", b.Version)
		return b, nil
	}
	fmt.Fprintf(progress, "Using these ready-made programs (set %s=1 to build them instead):\n%sThe other programs are built from the pinned Go modules (Kubernetes %s).\n",
		Pinned, b.ReadyMade, KubernetesVersion)
	return b, nil
}

func (s Selection) binaries() (Binaries, error) {
	path := func(name string) string {
		if c, ok := s.readyMade[name]; ok {
			return c.path
		}
		return s.pinned.path(name)
	}
	b := Binaries{
		Dir: s.pinned.dir, Version: KubernetesVersion,
		Etcd: path(etcd), APIServer: path(apiServer), ControllerManager: path(controllerManager), Scheduler: path(scheduler),
		Kubectl: path(kubectl), CSIAttacher: path("csi-attacher"), LabCSI: path("lab-csi"), HollowNode: path("hollow-node"),
	}
	for _, name := range replaceable {
		if c, ok := s.readyMade[name]; ok {
			b.ReadyMade += fmt.Sprintf("  %-23s %-8s %s\n", name, c.text, c.path)
		}
	}
	if c, ok := s.readyMade[apiServer]; ok {
		b.Version = c.text
	}
	if _, ok := s.readyMade[kubectl]; !ok {
		return b, nil
	}
	link, err := linkAlone(b.Kubectl)
	b.Kubectl = link
	b.Dir = filepath.Dir(link)
	return b, err
}

// linkAlone returns a link to the program, in a directory of its own. Putting the program's real
// directory first in PATH could replace go or nodefence with another version.
func linkAlone(program string) (string, error) {
	dir, err := cachePath(fmt.Sprintf("link-%.6x", sha256.Sum256([]byte(program))))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	link := filepath.Join(dir, filepath.Base(program))
	if err := os.Symlink(program, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return link, nil
}

// Oldest returns the pinned programs, with the API server and controller manager of OldestVersion
// and no scheduler.
func Oldest(ctx context.Context, progress io.Writer) (Binaries, error) {
	pinned, err := newest.ensure(ctx, progress)
	if err != nil {
		return Binaries{}, err
	}
	old, err := oldest.ensure(ctx, progress)
	if err != nil {
		return Binaries{}, err
	}
	b, err := Selection{pinned: pinned}.binaries()
	b.APIServer = old.path(apiServer)
	b.ControllerManager = old.path(controllerManager)
	b.Scheduler = ""
	b.Version = OldestVersion
	return b, err
}
