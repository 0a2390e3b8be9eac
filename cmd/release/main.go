package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

const imageRepository = "ghcr.io/nodefence/nodefence"

// source is the URL of the project's repository.
const source = "https://github.com/nodefence/nodefence"

// release describes the release to build.
type release struct {
	// root is the repository, and out is the output directory.
	root, out string
	// version has the form of a tag, such as v1.2.3.
	version, commit string
	// pushedImage is the name under which the caller will push the image, or empty.
	pushedImage string
	// platforms each get an archive. The Linux ones are also in the image.
	platforms []platform
	// at is the commit time, which is used as the time of every file.
	at time.Time
	// forTests limits the release to the image and the chart, without licence texts.
	forTests bool
}

// step builds one part of a release, using a shared work directory.
type step struct {
	what string
	do   func(ctx context.Context, work string) error
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	var r release
	var at, architectures, cli string
	fl := flag.NewFlagSet("release", flag.ContinueOnError)
	fl.StringVar(&r.root, "root", "../..", "root directory of the repository")
	fl.StringVar(&r.out, "out", "../../dist", "output directory; files from an earlier release are deleted from it")
	fl.StringVar(&r.version, "version", "", "version, such as v1.2.3")
	fl.StringVar(&r.commit, "commit", "", "hash of the commit being built")
	fl.StringVar(&r.pushedImage, "pushed-image", "", "for the release workflow: the name and tag under which it pushes the image")
	fl.StringVar(&architectures, "arch", defaultArchitectures, "comma-separated list of Linux architectures")
	fl.StringVar(&cli, "cli-platforms", defaultCLIPlatforms, "comma-separated list of other platforms, which get only the command-line tool; may be empty")
	fl.StringVar(&at, "commit-date", "", "time of the commit, in RFC 3339 format")
	fl.BoolVar(&r.forTests, "for-tests", false, "build only the image and the chart; the image lacks the licence texts, so do not distribute it")
	if err := fl.Parse(args); err != nil {
		return err
	}
	if r.forTests {
		cli = ""
	}
	platforms, err := parsePlatforms(architectures, cli)
	if err != nil {
		return err
	}
	r.platforms = platforms
	if err := r.check(at); err != nil {
		return err
	}
	return r.build(ctx)
}

// semver matches the versions that Go, Helm and krew all accept.
var semver = regexp.MustCompile(`^v(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)(-[0-9A-Za-z.-]+)?$`)

func (r *release) check(at string) (err error) {
	if !semver.MatchString(r.version) {
		return fmt.Errorf("%q is not a semantic version with a leading v; run, for example: make release VERSION=v1.2.3", r.version)
	}
	if r.at, err = time.Parse(time.RFC3339, at); err != nil {
		return fmt.Errorf("invalid -commit-date: %w", err)
	}
	r.at = r.at.UTC()
	if r.root, err = filepath.Abs(r.root); err != nil {
		return err
	}
	r.out, err = filepath.Abs(r.out)
	return err
}

// build writes each part directly to the output directory. The checksums come last, so a failed
// release has none.
func (r *release) build(ctx context.Context) error {
	if err := r.cleanOutput(); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "release-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }() // leftovers in the temporary directory are harmless
	for _, step := range r.steps() {
		fmt.Println("Building", step.what, "...")
		if err := step.do(ctx, work); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	return nil
}

func (r *release) steps() []step {
	binaries, image, chart := step{"the binaries", r.compile}, step{"the image", r.image}, step{"the chart", r.chart}
	if r.forTests {
		return []step{binaries, image, chart}
	}
	return []step{
		binaries, {"the third-party licence texts", r.licences}, {"the software bill of materials", r.sbom},
		{"the archives", r.archives}, image, chart, {"the manifests", r.manifests}, {"the kubectl plugin manifest", r.plugin},
		{"the checksums", r.checksums},
	}
}

// cleanOutput creates the output directory and deletes an earlier release from it. It fails if
// there are other files.
func (r *release) cleanOutput() error {
	old, err := os.ReadDir(r.out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	known := regexp.MustCompile(`^(nodefence[-_].*|nodefence\.yaml|SHA256SUMS.*)$`)
	for _, f := range old {
		if !known.MatchString(f.Name()) || f.IsDir() {
			return fmt.Errorf("%s contains %s, which is not a release file; choose another output directory", r.out, f.Name())
		}
	}
	for _, f := range old {
		if err := os.Remove(filepath.Join(r.out, f.Name())); err != nil {
			return err
		}
	}
	return os.MkdirAll(r.out, 0o755)
}

// file returns the path of a file in the output directory.
func (r *release) file(name string) string { return filepath.Join(r.out, name) }

// published reports whether users will be able to pull the default image. A fork pushes under another name.
func (r *release) published() bool { return r.pushedImage == imageRepository+":"+r.version }
