package check

import (
	"context"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

// warnAboutForgotten lists the forgotten Nodes. It includes those whose pods cannot be listed, because the advice is safe for them too.
func warnAboutForgotten(ctx context.Context, cl *cli.Cluster, nodes []corev1.Node, errs io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	var forgotten []string
	for i := range nodes {
		if !cli.IsForgotten(&nodes[i], time.Now()) {
			continue
		}
		empty, err := kube.LiveEmpty(ctx, cl.API, nodes[i].Name)
		if empty || err != nil {
			forgotten = append(forgotten, nodes[i].Name)
		}
	}
	if len(forgotten) > 0 {
		cli.PrintWrapped(errs, "warning: the cluster has forgotten Nodes. %s", inspect.ForgottenAdvice(forgotten))
	}
}
