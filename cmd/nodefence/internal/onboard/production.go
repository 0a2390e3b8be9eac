package onboard

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"

	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/controller/notify"
)

// addsSettings reports whether a flag adds to the generated configuration.
func (f *initFlags) addsSettings() bool {
	return f.unattended || f.watchdog || f.pager != "" || f.chat != "" || f.heartbeat != ""
}

// checkURLs validates the files of --pager, --chat and --heartbeat as the controller will validate their Secrets. It sends nothing.
func (f *initFlags) checkURLs(ctx context.Context) error {
	for _, c := range []struct{ flag, name, file string }{{"--pager", "oncall", f.pager}, {"--chat", "chat", f.chat}} {
		if c.file == "" {
			continue
		}
		channel := config.Channel{Name: c.name, Kind: config.Shoutrrr, From: config.CredentialSource{File: c.file}}
		if err := notify.Check(ctx, &channel, nil); err != nil {
			return fmt.Errorf("%s: expected a file with a URL from docs/notifications.md: %w", c.flag, cli.WithoutURL(c.file, err))
		}
	}
	if f.heartbeat != "" {
		heartbeat := config.Heartbeat{From: config.CredentialSource{File: f.heartbeat}}
		if _, err := heartbeat.Endpoint(ctx, nil); err != nil {
			return fmt.Errorf("--heartbeat: expected a file with a URL: %w", cli.WithoutURL(f.heartbeat, err))
		}
	}
	return nil
}

// addSettings applies --unattended and --watchdog to the plan.
func (i *initRun) addSettings(plan *setup.Plan) error {
	if i.unattended {
		omitted, err := plan.EnableUnattended()
		if err != nil {
			return fmt.Errorf("--unattended: %w", err)
		}
		i.printf("note: in Fence mode, --unattended can interrupt an unannounced reboot, even on a Redfish BMC if it reports no resets, " +
			"and that can cost the etcd quorum; drain each node before you reboot it, and enable the kubelet's graceful node shutdown")
		if len(omitted) > 0 {
			i.printf("note: --unattended does not apply to these groups, because a cloud can replace a stopped instance: %s", cli.JoinNames(omitted))
		}
	}
	if i.watchdog {
		if err := plan.UseWatchdogs(); err != nil {
			return fmt.Errorf("--watchdog: %w", err)
		}
	}
	return nil
}

var (
	// defaultClusterNames are what installers call every cluster.
	defaultClusterNames = []string{"kubernetes", "default", "default-cluster", "local", "cluster", "cluster.local", "k8s", "k0s", "k0s-cluster", "microk8s-cluster"}
	// shortName matches the end of a name, which is the distinctive part of a cloud's. It must leave room in a headline.
	shortName = regexp.MustCompile(`[A-Za-z0-9][\w.:-]{0,29}$`)
)

// clusterName returns the name for notifications. Clusters with the same name would resolve each other's pager alerts, so a default
// or shortened name gets a suffix that depends on the API server.
func clusterName(inKubeconfig string, server *rest.Config) string {
	name := cmp.Or(shortName.FindString(inKubeconfig), "cluster")
	if name == inKubeconfig && !slices.Contains(defaultClusterNames, name) {
		return name
	}
	sum := sha256.Sum256(append([]byte(server.Host), server.CAData...))
	return fmt.Sprintf("%s-%x", name, sum[:3])
}
