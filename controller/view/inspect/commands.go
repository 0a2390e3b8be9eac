package inspect

import "github.com/nodefence/nodefence/fencing/message/cmdline"

// ClusterFlags holds the values of --kubeconfig and --context, and adds them to the commands in a text.
type ClusterFlags = cmdline.Cluster

// ShellQuote returns s as one word of a POSIX shell.
func ShellQuote(s string) string { return cmdline.Quote(s) }

// CutCommand splits text around its first pipeline that selects a cluster, which must be printed on one line. Without such a
// pipeline, before is the whole text.
func CutCommand(text string) (before, pipeline, after string) { return cmdline.Cut(text) }
