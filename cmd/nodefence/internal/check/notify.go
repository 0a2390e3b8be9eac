package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/notify"
)

// NewNotifyCommand returns the notify command.
func NewNotifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "notify",
		Short:   "Test the notification channels",
		Example: `  nodefence notify test --config nodefence.yaml`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newNotifyTestCommand())
	return cmd
}

func newNotifyTestCommand() *cobra.Command {
	var f configFlags
	var a cli.Access
	var ring time.Duration
	cmd := &cobra.Command{
		Use:   "test [CHANNEL...]",
		Short: "Send a test message to the configured notification channels",
		Long: `Send a message that is marked as a test to each named channel, or to all channels, and show the
responses. Secrets are read in the same way as by the controller, but with your permissions.

A pager receives a real alert with the highest urgency. The alert is resolved immediately, or
after the duration of --ring. Many phones ring only if an alert stays open for a few seconds.

Exit status: 0 if every message was accepted; 2 if one was not, or the configuration is not
valid; 1 if the command itself failed.`,
		Example: `  nodefence notify test --config nodefence.yaml
  nodefence notify test --config nodefence.yaml oncall --ring 1m`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			return testChannels(cmd.Context(), f, &a, ring, names, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	cmd.Flags().StringVar(&f.config, "config", "/etc/nodefence/config.yaml", configUsage)
	cli.AddNamespaceFlag(cmd.Flags(), &f.namespace)
	a.AddClusterFlags(cmd.Flags())
	cmd.Flags().DurationVar(&ring, "ring", 0, "how long to keep a pager alert open (default: resolve it immediately)")
	return cmd
}

func testChannels(ctx context.Context, f configFlags, a *cli.Access, ring time.Duration, names []string, out, errs io.Writer) error {
	cfg, _, err := f.load(ctx, errs)
	if err != nil {
		return err
	}
	defer cfg.Close()
	channels, err := selectChannels(cfg.Notifications, names)
	if err != nil {
		return err
	}
	s := notify.Settings{Ring: ring}
	if slices.ContainsFunc(channels, func(ch config.Channel) bool { return ch.From.Secret != nil || ch.TLS.CASecret != nil }) {
		cl, err := cli.Connect(ctx, a)
		if err != nil {
			return err
		}
		cfg, err = f.inCluster(ctx, cl, cfg, errs)
		if err != nil {
			return err
		}
		channels, err = selectChannels(cfg.Notifications, names)
		if err != nil {
			return err
		}
		s.Secrets = kube.SecretReader{Client: cl.API}
	}
	notify.BoundDefaultClient()
	var answers []string
	s.Answered = func(what, answer string) { answers = append(answers, what+" "+answer) }
	failed := false
	for i := range channels {
		answers = nil
		if err := notify.Test(ctx, s, &channels[i]); err != nil {
			failed = true
			fmt.Fprintf(out, "%s: not sent: %v\n", channels[i].Name, err)
			continue
		}
		fmt.Fprintf(out, "%s: sent (%s)\n", channels[i].Name, strings.Join(answers, ", "))
	}
	if failed {
		fmt.Fprintf(errs, "If only the cluster can reach a channel, run the test there:\n  %s\n", cli.InPod(cmp.Or(f.namespace, "NAMESPACE"), strings.Join(append([]string{"notify test"}, names...), " ")))
		return cli.ExitStatus(cli.ExitFindings)
	}
	return nil
}

// selectChannels returns the named channels, or all channels if names is empty.
func selectChannels(all []config.Channel, names []string) ([]config.Channel, error) {
	if len(all) == 0 {
		return nil, errors.New("the configuration has no notifications; see docs/notifications.md to add a channel")
	}
	if len(names) == 0 {
		return all, nil
	}
	var known []string
	byName := map[string]config.Channel{}
	for _, ch := range all {
		known = append(known, ch.Name)
		byName[ch.Name] = ch
	}
	var some []config.Channel
	for _, name := range names {
		ch, ok := byName[name]
		if !ok {
			return nil, fmt.Errorf("there is no channel %q; the configuration has %s", name, strings.Join(known, ", "))
		}
		some = append(some, ch)
	}
	return some, nil
}

// checkChannels reports whether all channels and the heartbeat have their secrets, and prints those that do not.
func checkChannels(ctx context.Context, cfg *config.Configuration, cl *cli.Cluster, errs io.Writer) bool {
	good := true
	for i := range cfg.Notifications {
		if err := notify.Check(ctx, &cfg.Notifications[i], kube.SecretReader{Client: cl.API}); err != nil {
			good = false
			fmt.Fprintf(errs, "notifications would fail: %v\n", err)
		}
	}
	if _, err := cfg.Heartbeat.Endpoint(ctx, kube.SecretReader{Client: cl.API}); err != nil {
		good = false
		fmt.Fprintf(errs, "the dead man's switch would get no requests: %v\n", err)
	}
	return good
}
