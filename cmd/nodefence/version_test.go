package main

import (
	"bytes"
	"encoding/json"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/metrics"
)

func TestVersion(t *testing.T) {
	if cli.Build != thisBuild() {
		t.Errorf("the other packages see the build %+v, want %+v", cli.Build, thisBuild())
	}
	out, errs, err := run(t, "version")
	if want := "nodefence " + thisBuild().Version + " " + runtime.Version(); err != nil || errs != "" || !strings.HasPrefix(out, want) {
		t.Errorf("got %q, %q, %v; want a text that begins with %q", out, errs, err, want)
	}
	if _, _, err := run(t, "version", "please"); err == nil {
		t.Error("version accepts an argument, want an error")
	}
	out, _, err = run(t, "version", "-o", "json")
	var got metrics.Build
	if err != nil || json.Unmarshal([]byte(out), &got) != nil || got != thisBuild() {
		t.Errorf("-o json: got %s (%v), want %+v", out, err, thisBuild())
	}
}

// TestBuildFrom checks that values from the linker take precedence over Go's build information.
func TestBuildFrom(t *testing.T) {
	recorded := &debug.BuildInfo{
		Main: debug.Module{Version: "v1.2.3"},
		Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "abc"}, {Key: "vcs.time", Value: "2026-12-01T10:20:30Z"}, {Key: "vcs.modified", Value: "true"},
		},
	}
	installed := func(version string) *debug.BuildInfo { return &debug.BuildInfo{Main: debug.Module{Version: version}} }
	for name, c := range map[string]struct {
		version, commit, date string
		info                  *debug.BuildInfo
		want                  string
	}{
		"go install of a version": {"", "", "", installed("v1.2.3"), "v1.2.3 GO PLATFORM\nbuilt from an unknown commit\n"},
		"go install of a commit":  {"", "", "", installed("v0.0.0-20261201102030-0123456789ab"), "v0.0.0-20261201102030-0123456789ab GO PLATFORM\nbuilt from commit 0123456789ab of 2026-12-01 10:20 UTC\n"},
		"go install after a tag":  {"", "", "", installed("v1.2.4-0.20261201102030-0123456789ab"), "v1.2.4-0.20261201102030-0123456789ab GO PLATFORM\nbuilt from commit 0123456789ab of 2026-12-01 10:20 UTC\n"},
		"go build in the tree":    {"", "", "", recorded, "v1.2.3 GO PLATFORM\nbuilt from commit abc of 2026-12-01 10:20 UTC, with uncommitted changes\n"},
		"a release":               {"v2.0.0", "def", "2026-12-02T12:00:00+02:00", recorded, "v2.0.0 GO PLATFORM\nbuilt from commit def of 2026-12-02 10:00 UTC\n"},
		"a release of a tarball":  {"v2.0.0", "", "", &debug.BuildInfo{}, "v2.0.0 GO PLATFORM\nbuilt from an unknown commit\n"},
		"nothing is known":        {"", "", "", &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, "dev GO PLATFORM\nbuilt from an unknown commit\n"},
	} {
		var out bytes.Buffer
		if err := printBuild(&out, buildFrom(c.version, c.commit, c.date, c.info)); err != nil {
			t.Fatal(err)
		}
		want := "nodefence " + strings.NewReplacer("GO", runtime.Version(), "PLATFORM", runtime.GOOS+"/"+runtime.GOARCH).Replace(c.want)
		if diff := cmp.Diff(want, out.String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestVersionFlag(t *testing.T) {
	out, _, err := run(t, "--version")
	if want := "nodefence " + thisBuild().Version + "\n"; err != nil || out != want {
		t.Errorf("%q, %v; want %q", out, err, want)
	}
}
