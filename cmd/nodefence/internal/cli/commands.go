package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// RepeatClusterFlags makes the commands that cmd suggests address the cluster that --kubeconfig and --context select. That
// applies to its error, and to the text from Printf, PrintWrapped, DocumentText and ViewFlags.Show. Data, such as manifests, is unchanged.
func RepeatClusterFlags(cmd *cobra.Command) {
	run := cmd.RunE
	if run == nil || cmd.Flag("context") == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cluster := cmdline.Cluster{Kubeconfig: cmd.Flag("kubeconfig").Value.String(), Context: cmd.Flag("context").Value.String()}
		cmd.SetOut(WithCluster(cmd.OutOrStdout(), cluster))
		cmd.SetErr(WithCluster(cmd.ErrOrStderr(), cluster))
		err := run(cmd, args)
		if err == nil || errors.As(err, new(usageError)) {
			return err
		}
		if text := cluster.AddFlags(err.Error()); text != err.Error() {
			return rewordedError{text, err}
		}
		return err
	}
}

type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }

// clusterWriter is the output of a command, and the cluster that its text is about.
type clusterWriter struct {
	io.Writer
	cluster cmdline.Cluster
}

// WithCluster returns a writer to out, for which ClusterOf returns cluster.
func WithCluster(out io.Writer, cluster cmdline.Cluster) io.Writer {
	return clusterWriter{out, cluster}
}

// ClusterOf returns the cluster that the commands printed to out must address.
func ClusterOf(out io.Writer) cmdline.Cluster {
	w, _ := out.(clusterWriter)
	return w.cluster
}

// Printf prints text that may suggest a command, without wrapping it.
func Printf(out io.Writer, format string, args ...any) {
	fmt.Fprint(out, ClusterOf(out).AddFlags(fmt.Sprintf(format, args...)))
}

// DocumentText renders doc for out.
func DocumentText(out io.Writer, doc document.Document) string {
	return withClusterFlags(out, doc).Text(StyleOf(out))
}

func withClusterFlags(out io.Writer, doc document.Document) document.Document {
	doc = slices.Clone(doc)
	for i := range doc {
		section := &doc[i]
		section.Text = ClusterOf(out).AddFlagsToEach(section.Text)
		section.Rows = slices.Clone(section.Rows)
		for j := range section.Rows {
			section.Rows[j].Cells = ClusterOf(out).AddFlagsToEach(section.Rows[j].Cells)
		}
	}
	return doc
}
