package cli

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// completionTimeout bounds the wait after the tab key is pressed.
const completionTimeout = 3 * time.Second

// NameLister returns the possible values of an argument.
type NameLister func(context.Context, *Cluster) ([]string, error)

// Complete returns a function that completes the first argument.
func Complete(a *Access, list NameLister) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		cl, err := Connect(ctx, a)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		found, err := list(ctx, cl)
		if err != nil {
			cobra.CompDebugln(err.Error(), false)
		}
		return found, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteEach returns a function that completes every argument, omitting names that were already
// given.
func CompleteEach(a *Access, list NameLister) cobra.CompletionFunc {
	first := Complete(a, list)
	return func(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		found, directive := first(cmd, nil, word)
		return slices.DeleteFunc(found, func(name string) bool { return slices.Contains(args, name) }), directive
	}
}

// NodeNames returns the names of all Nodes.
func NodeNames(ctx context.Context, cl *Cluster) ([]string, error) {
	all, err := cl.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	found := make([]string, 0, len(all.Items))
	for i := range all.Items {
		found = append(found, all.Items[i].Name)
	}
	return found, nil
}

// CaseAndNodeNames returns the names of all cases, then those of all Nodes.
func CaseAndNodeNames(ctx context.Context, cl *Cluster) ([]string, error) {
	cases, err := CaseNames(ctx, cl)
	if err != nil {
		return nil, err
	}
	nodes, err := NodeNames(ctx, cl)
	return append(cases, nodes...), err
}

// CaseNames returns the names of all cases, each with its node as the description.
func CaseNames(ctx context.Context, cl *Cluster) ([]string, error) {
	all, err := cl.Dynamic.Resource(v1alpha1.FencingCases).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	found := make([]string, 0, len(all.Items))
	for i := range all.Items {
		found = append(found, all.Items[i].GetName()+"\t"+all.Items[i].GetLabels()["nodefence.io/node"])
	}
	return found, nil
}
