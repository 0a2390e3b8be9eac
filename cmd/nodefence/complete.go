package main

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// completeWithin bounds what somebody waits for who has pressed the tab key.
const completeWithin = 3 * time.Second

// names lists what an argument can be.
type names func(context.Context, *cluster) ([]string, error)

// complete offers names for the first argument.
func complete(a *access, list names) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completeWithin)
		defer cancel()
		cl, err := connectAs(ctx, a)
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

// completeEach offers names for each argument, and none twice.
func completeEach(a *access, list names) cobra.CompletionFunc {
	first := complete(a, list)
	return func(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		found, directive := first(cmd, nil, word)
		return slices.DeleteFunc(found, func(name string) bool { return slices.Contains(args, name) }), directive
	}
}

func nodeNames(ctx context.Context, cl *cluster) ([]string, error) {
	all, err := cl.api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	found := make([]string, 0, len(all.Items))
	for i := range all.Items {
		found = append(found, all.Items[i].Name)
	}
	return found, nil
}

func caseAndNodeNames(ctx context.Context, cl *cluster) ([]string, error) {
	cases, err := caseNames(ctx, cl)
	if err != nil {
		return nil, err
	}
	nodes, err := nodeNames(ctx, cl)
	return append(cases, nodes...), err
}

func caseNames(ctx context.Context, cl *cluster) ([]string, error) {
	all, err := cl.dynamic.Resource(v1alpha1.FencingCases).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	found := make([]string, 0, len(all.Items))
	for i := range all.Items {
		found = append(found, all.Items[i].GetName()+"\t"+all.Items[i].GetLabels()["nodefence.io/node"])
	}
	return found, nil
}
