//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
)

// TestInstallFromRelease follows the manual without a clone, from a release's files to fenceable machines. `make test-release`
// passes the directory of a real release in $NODEFENCE_TEST_RELEASE. Otherwise the test packs the binary and the chart itself.
func TestInstallFromRelease(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 20*time.Minute, controlplane.Options{})
	n := newNewcomer(ctx, t, c)
	archive := "nodefence_v1.2.3_linux_" + runtime.GOARCH + ".tar.gz"
	dist := os.Getenv("NODEFENCE_TEST_RELEASE")
	if dist == "" {
		n.run(ctx, t, "tar -chf - -C bin nodefence | gzip -1 > "+archive+" && helm package config/chart --version 1.2.3 --app-version v1.2.3 && sha256sum nodefence* > SHA256SUMS")
	} else {
		for _, name := range []string{archive, "nodefence-1.2.3.tgz", "SHA256SUMS"} {
			must(t, os.Symlink(filepath.Join(dist, name), filepath.Join(n.dir, name)))
		}
	}
	n.run(ctx, t, "rm config") // the link to the source tree

	// Without a chart, init prints how to unpack it.
	printed := n.run(ctx, t, "nodefence init --inventory racks.xlsx --unverified --helm 2>&1 >/dev/null | grep 'tar -x'")
	notes := n.run(ctx, t, "set -e\n"+printed+"\nhelm install nodefence config/chart -n nodefence --dry-run=client | sed -n '/^NOTES:/,$p'")
	if pushed := dist != ""; !strings.Contains(notes, "NOTES:") || strings.Contains(notes, "is not published") == pushed {
		t.Errorf("got the notes %q, want a warning about the default image: %t", notes, !pushed)
	}
	n.run(ctx, t, "rm -r config bin/nodefence")

	n.step(ctx, t, unpacking, 0)
	n.install(ctx, t)
	defer n.startController(ctx, t)()
	n.pin(ctx, t)
	n.verify(ctx, t)
	if out := n.run(ctx, t, "script -qec 'nodefence check cluster/values.yaml --cluster' /dev/null"); !strings.Contains(out, "checks passed") {
		t.Error("got every row of check --cluster in a terminal, want a summary")
	}
}
