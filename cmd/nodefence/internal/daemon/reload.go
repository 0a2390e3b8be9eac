package daemon

import (
	"context"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/record"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/metrics"
	"github.com/nodefence/nodefence/controller/notify"
)

// reloader puts changes of the configuration file into force.
type reloader struct {
	path      string
	store     *config.Store
	notifier  *notify.Notifier
	watcher   config.Watcher
	m         *metrics.Metrics
	log       *zap.Logger
	events    record.EventRecorder
	namespace string
}

func (r *reloader) run(ctx context.Context, changed func()) {
	ref := &corev1.ObjectReference{APIVersion: "v1", Kind: "Namespace", Name: r.namespace, Namespace: metav1.NamespaceDefault}
	r.watcher.Run(ctx, func(c *config.Configuration) {
		r.store.Set(c)
		r.m.Reloaded(nil)
		cli.WarnAboutTemplates(c, func(text string) { r.log.Warn(text) })
		r.log.Info("configuration changed", zap.String("file", r.path), zap.String("digest", c.Digest()))
		r.events.Event(ref, corev1.EventTypeNormal, "ConfigurationChanged", "the configuration "+r.path+" was reloaded")
		changed()
	}, func(err error) {
		r.m.Reloaded(err)
		r.log.Error("configuration rejected; the previous one stays in effect", zap.String("file", r.path), zap.Error(err))
		message := "the configuration " + r.path + " was rejected; the previous one stays in effect until you fix the file: " + err.Error()
		r.events.Event(ref, corev1.EventTypeWarning, "ConfigurationRefused", eventText(message))
	})
}
