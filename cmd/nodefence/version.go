package main

import (
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/metrics"
)

// These are set by the linker in `make build` and in the image build. If they are empty, Go's build
// information is used. The image build cannot rely on that, because it has no Git repository.
var version, commit, commitDate string

// pseudoVersion matches the end of the version that Go gives to a commit without a tag: the commit's
// time and abbreviated hash (https://go.dev/ref/mod#pseudo-versions).
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

func init() { cli.Build = thisBuild() }

// thisBuild returns the version and commit of this program.
func thisBuild() metrics.Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return buildFrom(version, commit, commitDate, info)
}

func buildFrom(version, commit, commitDate string, info *debug.BuildInfo) metrics.Build {
	b := metrics.Build{Version: version, Commit: commit, CommitDate: commitDate, GoVersion: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if b.Version == "" {
		b.Version = info.Main.Version // set by `go install MODULE@VERSION`
	}
	if b.Version == "" || b.Version == "(devel)" {
		b.Version = cli.UnknownVersion
	}
	if b.Commit != "" {
		return b
	}
	// `go install MODULE@VERSION` records only the version, not the vcs settings.
	if m := pseudoVersion.FindStringSubmatch(info.Main.Version); m != nil {
		if at, err := time.Parse("20060102150405", m[1]); err == nil {
			b.Commit = m[2]
			b.CommitDate = at.Format(time.RFC3339)
		}
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			b.Commit = s.Value
		case s.Key == "vcs.time":
			b.CommitDate = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			b.Modified = true
		}
	}
	return b
}

func newVersionCommand() *cobra.Command {
	output := "text"
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version and build information",
		Example: `  nodefence version
  nodefence version -o json`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.ValidateOutput(output, cli.TextFormats); err != nil {
				return err
			}
			if cli.IsStructured(output) {
				return cli.WriteData(cmd.OutOrStdout(), output, thisBuild())
			}
			return printBuild(cmd.OutOrStdout(), thisBuild())
		},
	}
	cli.AddOutputFlag(cmd, &output, cli.TextFormats)
	return cmd
}

func printBuild(out io.Writer, b metrics.Build) error {
	from := "an unknown commit"
	if b.Commit != "" {
		from = "commit " + b.Commit
	}
	if at, err := time.Parse(time.RFC3339, b.CommitDate); err == nil {
		from += " of " + at.UTC().Format("2006-01-02 15:04 MST")
	}
	if b.Modified {
		from += ", with uncommitted changes"
	}
	_, err := fmt.Fprintf(out, "nodefence %s %s %s\nbuilt from %s\n", b.Version, b.GoVersion, b.Platform, from)
	return err
}
