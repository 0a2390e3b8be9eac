package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/machines"
	"github.com/nodefence/nodefence/fencing"
)

type checkFlags struct {
	config, kubeconfig, output string
	account, namespace         string
	accounts                   []string
	capture                    string
	fileOnly, cluster          bool
	parallel                   int
}

func newCheckCommand() *cobra.Command {
	f := checkFlags{}
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Validate the configuration and read every machine once",
		Long: `Validates the configuration file. Then, unless --file-only is given, it lists the
cluster's nodes and asks each node's machine once, in parallel, exactly as the
controller would: is it reachable, is it the right machine, is it on, may the account
power it off where the group's mode needs that, does the certificate last. Then it looks
how others could get at the machines, and warns. Nothing is changed, on nodes or on
machines. The secrets of the notification channels are read, and nothing is sent: that is
what nodefence notify test is for.

With --cluster it asks no machine, but whether the cluster has what nodefence needs:
resources, permissions of the controller's account, admission policies, Secrets, Leases.
What is missing comes with the command that mends it.

With --capture it reads a file of nodefence capture as if it were the machine, and asks
nobody. Where the file says what is right, the exit status is 2 when that does not come out.

Exit status: 0 when every managed node could be fenced if it failed now and every channel
has its secrets, or with
--cluster when nothing is missing; 2 when one could not, something is missing or could
not be found out, or the configuration is not valid; 1 when the check itself failed.
Warnings, and what --cluster calls weak, do not change it.`,
		Example: `  nodefence check --config nodefence.yaml --file-only
  nodefence check --config nodefence.yaml --cluster
  nodefence check --config nodefence.yaml --kubeconfig ~/.kube/config -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.output != "table" && f.output != "json" {
				return fmt.Errorf("--output: %q is neither table nor json", f.output)
			}
			if f.capture != "" {
				return checkCapture(cmd.Context(), f, cmd.OutOrStdout())
			}
			return runCheck(cmd.Context(), f, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	fl := cmd.Flags()
	fl.StringVar(&f.config, "config", "/etc/nodefence/config.yaml", "configuration file")
	fl.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig file (default: KUBECONFIG, ~/.kube/config, or the pod's service account)")
	fl.BoolVar(&f.fileOnly, "file-only", false, "only validate the file; ask no cluster and no machine")
	fl.BoolVar(&f.cluster, "cluster", false, "only look whether the cluster has what nodefence needs; ask no machine")
	fl.StringVar(&f.capture, "capture", "", "only read this file, which nodefence capture has written")
	fl.StringVarP(&f.namespace, "namespace", "n", defaultNamespace(), "with --cluster: where nodefence runs")
	fl.StringVar(&f.account, "as", "", "with --cluster: the user name that the controller runs as (default: the service account of nodefence's manifests)")
	fl.StringArrayVar(&f.accounts, "account", nil, "NAME=FILE: take this account in the place of the Secret of that name, which may not be there yet; may be repeated")
	fl.StringVarP(&f.output, "output", "o", "table", "table or json")
	fl.IntVar(&f.parallel, "parallel", 16, "machines that are asked at once")
	cmd.MarkFlagsMutuallyExclusive("file-only", "cluster", "capture")
	return cmd
}

func runCheck(ctx context.Context, f checkFlags, out, errs io.Writer) error {
	if err := validNamespace(f.namespace); err != nil {
		return err
	}
	given, err := givenAccounts(ctx, f.accounts, f.namespace, errs)
	if err != nil {
		return err
	}
	cfg, err := loadForCheck(f.config, errs)
	if err != nil {
		return err
	}
	defer cfg.Close()
	fmt.Fprintf(errs, "configuration %s is valid\n", f.config)
	for _, doubt := range cfg.AddressDoubts() {
		remark(errs, "warning: %s", doubt)
	}
	warnOfFiles(ctx, cfg, errs)
	if f.fileOnly && f.output == "json" {
		return printResults(out, f.output, nil)
	}
	if f.fileOnly {
		return nil
	}
	cl, err := connect(ctx, f.kubeconfig)
	if err != nil {
		return err
	}
	if f.cluster {
		return checkCluster(ctx, f, cfg, cl, out)
	}
	if err := kube.ServerSuffices(cl.server, mostMode(cfg), cfg.Kubernetes.OutOfServiceTaint); err != nil {
		fmt.Fprintln(errs, err)
		return told{err}
	}
	if doubt := cl.doubtsTaint(ctx, cfg); doubt != "" {
		remark(errs, "warning: %s", doubt)
	}
	reachable := checkChannels(ctx, cfg, cl, errs)
	results, err := checkMachines(ctx, f, cfg, cl, given, errs)
	if err != nil {
		return err
	}
	if err := printResults(out, f.output, results); err != nil {
		return err
	}
	if f.output == "table" {
		printWeaknesses(errs, results)
	}
	if !reachable || slices.ContainsFunc(results, func(r checkResult) bool { return !r.Fenceable }) {
		return exitStatus(exitFindings)
	}
	return nil
}

// checkMachines asks the machines of all nodes, and says what else is strange about these.
func checkMachines(ctx context.Context, f checkFlags, cfg *config.Configuration, cl *cluster, given accounts, errs io.Writer) ([]checkResult, error) {
	nodes, err := cl.api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	views := make([]config.NodeView, 0, len(nodes.Items))
	for i := range nodes.Items {
		views = append(views, fleet.View(&nodes.Items[i]))
	}
	for _, group := range cfg.SelectsNothing(views) {
		remark(errs, "warning: group %s selects no node", group)
	}
	fleet := fleet.Configured{Store: config.NewStore(cfg), Secrets: given.before(kube.SecretReader{Client: cl.api})}
	learned, err := machines.ReadLearned(ctx, cl.dynamic)
	if err != nil {
		remark(errs, "warning: the machines are not compared with what the controller has learned of them: %v", err)
	}
	results, unmanaged := checkNodes(ctx, f, fleet, learned, nodes.Items, errs)
	if n := len(unmanaged); n > 0 {
		remark(errs, "%d of %d nodes belong to no group and are left alone: %s", n, len(nodes.Items), someOf(unmanaged))
	}
	return results, nil
}

// checkNodes asks every managed node's machine once.
func checkNodes(ctx context.Context, f checkFlags, fleet fleet.Fleet, learned machines.Learned, nodes []corev1.Node, progress io.Writer) (results []checkResult, unmanaged []string) {
	shared := map[string]int{}
	claimed := map[string]int{}
	for i := range nodes {
		shared[fencing.UUIDKey(nodes[i].Status.NodeInfo.SystemUUID)]++
		if id := nodes[i].Spec.ProviderID; id != "" {
			claimed[id]++
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	slots := make(chan struct{}, max(1, f.parallel))
	begin := time.Now()
	for i := range nodes {
		n := &nodes[i]
		a := fleet.Assign(n)
		if !a.Managed {
			unmanaged = append(unmanaged, n.Name)
			continue
		}
		if a.Problem != "" {
			mu.Lock()
			results = append(results, checkResult{Node: n.Name, Group: a.Policy.Group, Mode: a.Policy.Mode.String(), Message: a.Problem})
			mu.Unlock()
		}
		for _, w := range a.Ways {
			w = learned.With(n, w)
			w.Expected.SharedUUID = shared[fencing.UUIDKey(w.Expected.UUID)] > 1
			w.Expected.SharedInstanceID = claimed[n.Spec.ProviderID] > 1
			wg.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				r := checkNode(ctx, n, a.Policy, w)
				mu.Lock()
				defer mu.Unlock()
				results = append(results, r)
				if time.Since(begin) > time.Second {
					fmt.Fprintf(progress, "asked %d machines\n", len(results))
				}
			})
		}
	}
	wg.Wait()
	sort.SliceStable(results, func(i, j int) bool {
		a := results[i]
		b := results[j]
		return a.Node < b.Node || a.Node == b.Node && a.Provider < b.Provider
	})
	return results, unmanaged
}

// someOf lists names, as many as a line holds.
func someOf(names []string) string {
	const most = 20
	sort.Strings(names)
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
