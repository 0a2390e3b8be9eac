package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/record"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/providers/all"
)

// newNotifier tells people by the channels of the configuration in force. A channel that fails
// is said in an Event of our namespace.
func newNotifier(store *config.Store, cl *cluster, reg prometheus.Registerer, log *zap.Logger, events record.EventRecorder, namespace string) (*notify.Notifier, error) {
	m, err := notify.NewMetrics(reg)
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	notify.BoundDefaultClient()
	ref := &corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Name: namespace, Namespace: metav1.NamespaceDefault}
	return notify.New(notify.Settings{
		Channels: func() []config.Channel { return store.Load().Notifications },
		Secrets:  kube.SecretReader{Client: cl.api}, Metrics: m, Log: controller.Repeated(log), Installation: installationOf(cl.config),
		Trouble: func(works bool, text string) {
			if works {
				events.Event(ref, corev1.EventTypeNormal, "NotificationsWork", eventText(text))
				return
			}
			events.Event(ref, corev1.EventTypeWarning, "NotificationsFail", eventText(text))
		},
	}), nil
}

func newNotifyCommand() *cobra.Command {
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
	var file string
	var a access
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
			return testChannels(cmd.Context(), file, &a, ring, names, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	cmd.Flags().StringVar(&file, "config", "/etc/nodefence/config.yaml", "configuration file")
	a.addCluster(cmd.Flags())
	cmd.Flags().DurationVar(&ring, "ring", 0, "how long to keep a pager alert open (default: resolve it immediately)")
	return cmd
}

func testChannels(ctx context.Context, file string, a *access, ring time.Duration, names []string, out, errs io.Writer) error {
	cfg, err := loadForCheck(file, errs)
	if err != nil {
		return err
	}
	defer cfg.Close()
	channels, err := chosen(cfg.Notifications, names)
	if err != nil {
		return err
	}
	s := notify.Settings{Ring: ring}
	if slices.ContainsFunc(channels, func(ch config.Channel) bool { return ch.From.Secret != nil }) {
		cl, err := connectAs(ctx, a)
		if err != nil {
			return err
		}
		s.Secrets = kube.SecretReader{Client: cl.api}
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
		return exitStatus(exitFindings)
	}
	return nil
}

// chosen gives the channels of these names, or all.
func chosen(all []config.Channel, names []string) ([]config.Channel, error) {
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

// loadForCheck reads a configuration, and says what is wrong with it.
func loadForCheck(file string, errs io.Writer) (*config.Configuration, error) {
	cfg, err := config.Load(file, all.Registry())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("configuration %s does not exist (set the path with --config): %w", file, err)
	}
	var invalid *config.Error
	if errors.As(err, &invalid) {
		fmt.Fprintf(errs, "configuration %s is not valid:\n%v\n", file, err)
		return nil, told{err}
	}
	if err == nil {
		doubtTemplates(cfg, func(text string) { remark(errs, "warning: %s", text) })
	}
	return cfg, err
}

// doubtTemplates tells of templates that fail for some notices.
func doubtTemplates(cfg *config.Configuration, tell func(string)) {
	for i := range cfg.Notifications {
		ch := &cfg.Notifications[i]
		if err := ch.Doubt(); err != nil {
			tell(fmt.Sprintf("the template of channel %s %v; the default message is sent in that case", ch.Name, err))
		}
	}
}

// checkChannels says which channels lack their secrets, and tells whether all have them.
func checkChannels(ctx context.Context, cfg *config.Configuration, cl *cluster, errs io.Writer) bool {
	good := true
	for i := range cfg.Notifications {
		if err := notify.Check(ctx, &cfg.Notifications[i], kube.SecretReader{Client: cl.api}); err != nil {
			good = false
			fmt.Fprintf(errs, "notifications would fail: %v\n", err)
		}
	}
	return good
}
