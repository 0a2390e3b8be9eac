package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/setup"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

type initFlags struct {
	access
	inventories, addresses, accounts []string
	accept, file, config             string
	namespace, output                string
	ipmi                             bool
	timeout, pause                   time.Duration
}

func newInitCommand() *cobra.Command {
	f := initFlags{}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a configuration from the cluster and a list of machines",
		Long: `Looks at the cluster's nodes and at the lists of machines that you have, finds out which
machine is which node's, and writes a complete configuration in mode Observe, with a reason
for each setting. Neither the cluster nor a machine is changed.

Lists are taken as they are: CSV and Excel, exports of NetBox and Ansible, or a plain list of
addresses. Only what you name is contacted, beside the BMCs that the cluster's own objects
name (BareMetalHosts, Tinkerbell's hardware, annotations of nodes). Nodes in a cloud, which
their provider IDs name, need no list.

First the machines show their certificates, and you say whether they are yours: at a terminal
when you are asked, and elsewhere with --accept. A password goes only to these. IPMI has no
certificates, and is used only where a list or --ipmi says so. Each account goes to one
machine after the other, with one log-in each. After the first refusal it goes to no more, so
that it is not locked.

A machine belongs to the node whose system UUID it tells, or whose serial number where there
is none. Names only help you to find what is missing.

With --config it compares an existing configuration with what is there now, and says what has
changed: new and lost nodes, machines that have moved, other certificates. It writes nothing.

Exit status: 0 when each node has its machine, and with --config when nothing has changed;
2 when certificates are to be accepted first, a node is without a machine, or something has
changed; 1 when the command itself failed.`,
		Example: `  nodefence init --inventory racks.xlsx --account bmc=bmc.yaml --out nodefence.yaml
  nodefence init --addresses 10.0.0.0/24 --account bmc=bmc.yaml < /dev/null > accepted.txt
  nodefence init --addresses 10.0.0.0/24 --account bmc=bmc.yaml --accept accepted.txt
  nodefence init --config nodefence.yaml`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cobra.NoArgs(cmd, args); err != nil {
				return fmt.Errorf("%w; a list is named with --inventory", err)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			i := initialisation{initFlags: f, registry: all.Registry(), in: cmd.InOrStdin(), out: cmd.OutOrStdout(), errs: cmd.ErrOrStderr()}
			return i.run(cmd.Context())
		},
	}
	fl := cmd.Flags()
	f.access.add(fl)
	fl.StringArrayVar(&f.inventories, "inventory", nil, "file with a list of machines, - for the standard input; may be repeated")
	fl.StringArrayVar(&f.addresses, "addresses", nil, fmt.Sprintf("network or range in which BMCs are looked for, such as 10.0.0.0/24, of %d addresses at most; may be repeated", inventory.MaxRange))
	fl.StringArrayVar(&f.accounts, "account", nil, "NAME=FILE: an account, as YAML with username and password, or NAME for the Secret that the cluster has; may be repeated")
	fl.StringVar(&f.accept, "accept", "", "file with the fingerprints of the certificates that you accept")
	fl.BoolVar(&f.ipmi, "ipmi", false, "ask the machines of your lists by IPMI if they do not speak Redfish")
	fl.StringVar(&f.file, "out", "", "file to write, which must not exist yet (default: the standard output)")
	fl.StringVar(&f.config, "config", "", "compare this configuration with what is there now, and write nothing")
	fl.StringVarP(&f.namespace, "namespace", "n", defaultNamespace(), "where nodefence runs, and has its Secrets")
	fl.StringVarP(&f.output, "output", "o", "text", "text or json")
	fl.DurationVar(&f.timeout, "timeout", 20*time.Second, "how long one machine may take to answer")
	fl.DurationVar(&f.pause, "pause", time.Second, "how long an account rests between two machines")
	cmd.MarkFlagsMutuallyExclusive("config", "out")
	return cmd
}

// initialisation is one run of init.
type initialisation struct {
	initFlags
	registry  providers.Registry
	in        io.Reader
	out, errs io.Writer

	cl          *cluster
	around      *surroundings
	names       setup.Names
	accountList []setup.Account
	credentials map[string]providers.Credentials
	endpoints   []*setup.Endpoint
	// shown are the fingerprints of the certificates that the endpoints have now.
	shown map[*setup.Endpoint]string
}

func (i *initialisation) validate() error {
	switch {
	case i.output != "text" && i.output != "json":
		return fmt.Errorf("--output: %q is neither text nor json", i.output)
	case i.timeout <= 0:
		return fmt.Errorf("--timeout: %s is no time to answer in", i.timeout)
	case i.pause < 0:
		return fmt.Errorf("--pause: %s is no time to rest", i.pause)
	}
	if i.file != "" {
		if _, err := os.Lstat(i.file); err == nil {
			return fmt.Errorf("--out: %s is there already, and is not overwritten; --config %s says what has changed since", i.file, i.file)
		}
		if _, err := os.Stat(filepath.Dir(i.file)); err != nil { // now, and not when all machines were read
			return fmt.Errorf("--out: make its folder first: %w", err)
		}
	}
	return validNamespace(i.namespace)
}

func (i *initialisation) run(ctx context.Context) error {
	if i.file == "-" {
		i.file = ""
	}
	if err := i.validate(); err != nil {
		return err
	}
	rows, err := i.readLists() // what is wrong with a file is said before anybody is asked
	if err != nil {
		return err
	}
	if i.cl, err = connectAs(ctx, &i.access); err != nil {
		return err
	}
	if err := i.readAccounts(ctx); err != nil {
		return err
	}
	if i.around, err = i.cl.lookAround(ctx); err != nil {
		return err
	}
	if err := kube.ServerSuffices(i.cl.server, fencing.Confirm, false); err != nil {
		i.say("later, for more than mode Observe: %v", err)
	}
	for _, note := range i.around.notes {
		i.say("%s", note)
	}
	if i.config != "" {
		return i.compare(ctx, rows)
	}
	left := 0
	i.endpoints, left = setup.Gather(append(rows, i.around.rows...), i.around.nodes)
	if left > 0 {
		i.say("%d machines of the lists bear the name of no node, and are left alone: each node has one of its own name", left)
	}
	if err := i.trust(ctx, nil); err != nil {
		return err
	}
	machines := i.visit(ctx)
	if ctx.Err() != nil {
		return errors.New("stopped: nothing was written")
	}
	pairs := setup.Match(i.around.nodes, machines)
	missing := setup.Missing(i.around.nodes, i.endpoints, machines, pairs)
	plan := setup.NewPlan(i.around.nodes, pairs, missing)
	return i.finish(plan, i.strays(machines, pairs))
}

func (i *initialisation) say(format string, args ...any) {
	remark(i.errs, format, args...)
}

// readLists reads the inventories and the ranges.
func (i *initialisation) readLists() ([]inventory.Machine, error) {
	var rows []inventory.Machine
	for _, name := range i.inventories {
		body, err := readBytes(name, i.in, inventory.MaxSize)
		if err != nil {
			return nil, fmt.Errorf("--inventory: %w", err)
		}
		place := filepath.Base(name)
		if name == "-" {
			place = "the standard input"
		}
		l, err := inventory.Read(place, body)
		if err != nil {
			return nil, fmt.Errorf("--inventory: %w", err)
		}
		for _, note := range l.Notes {
			i.say("%s", note)
		}
		rows = append(rows, l.Machines...)
	}
	ranged := 0
	for _, text := range i.addresses {
		found, err := inventory.Range(text)
		if err != nil {
			return nil, fmt.Errorf("--addresses: %w", err)
		}
		ranged += len(found)
		if ranged > inventory.MaxRange {
			return nil, fmt.Errorf("--addresses: all together are more than %d: name the smaller networks in which the BMCs are", inventory.MaxRange)
		}
		rows = append(rows, found...)
	}
	if i.ipmi {
		for at := range rows {
			rows[at].IPMI = rows[at].IPMI || !rows[at].Guessed // who is asked by IPMI must be known to be there
		}
	}
	return rows, nil
}

// readAccounts reads the files and Secrets with the accounts.
func (i *initialisation) readAccounts(ctx context.Context) error {
	i.credentials = map[string]providers.Credentials{}
	i.names = setup.Names{Namespace: i.namespace, File: "nodefence.yaml", Accounts: map[string]string{}}
	if i.file != "" {
		i.names.File = i.file
	}
	for _, text := range i.accounts {
		a, err := parseAccount(text)
		if err != nil {
			return err
		}
		c, err := a.read(ctx, i.cl, i.namespace)
		if err != nil {
			return err
		}
		if _, twice := i.credentials[a.name]; twice {
			return fmt.Errorf("--account: %s is given twice", a.name)
		}
		warnOf(i.errs, c)
		i.credentials[a.name] = c
		i.names.Accounts[a.name] = a.file
		i.accountList = append(i.accountList, setup.Account{Name: a.name, Username: c.Username})
	}
	return nil
}

// trust shows the certificates, and has a person say which are theirs. Those that are known already are not asked for.
func (i *initialisation) trust(ctx context.Context, known accepted) error {
	setup.Assign(i.endpoints, i.accountList)
	if len(i.endpoints) == 0 {
		return nil
	}
	stop := waiting(i.errs, fmt.Sprintf("looking at the certificates of %d addresses", len(i.endpoints)))
	patience := 10 * time.Second
	if len(i.addresses) > 0 { // at most of a range there is nobody
		patience /= 2
	}
	shown := certificatesOf(ctx, i.registry, i.endpoints, min(i.timeout, patience))
	stop()
	if ctx.Err() != nil {
		return errors.New("stopped: no password was sent")
	}
	i.shown = map[*setup.Endpoint]string{}
	for _, s := range shown {
		if s.Problem == "" {
			i.shown[s.endpoint] = s.Certificates[0].Fingerprint
		}
	}
	yes := accepted{}
	yes.add(known)
	if i.accept != "" {
		given, err := readAccepted(i.accept, i.in)
		if err != nil {
			return fmt.Errorf("--accept: %w", err)
		}
		yes.add(given)
	}
	open := slices.DeleteFunc(slices.Clone(shown), func(s shownCertificate) bool {
		// Another certificate than the configured one is a change, and no question.
		configured := i.config != "" && slices.ContainsFunc(s.endpoint.Rows, func(r inventory.Machine) bool { return r.Place == i.config })
		return s.Problem != "" || configured || yes.has(s.endpoint.Address, s.Certificates[0].Fingerprint)
	})
	if len(open) > 0 && i.accept == "" {
		given, err := i.ask(ctx, open)
		if err != nil {
			return err
		}
		yes.add(given)
	}
	yes.accept(shown)
	return nil
}

// ask has somebody at a terminal accept certificates, or prints what --accept takes.
func (i *initialisation) ask(ctx context.Context, open []shownCertificate) (accepted, error) {
	if in := person(i.in); in != nil {
		bare := 0
		for _, e := range i.endpoints {
			if e.Unasked == "" && e.IPMI && i.shown[e] == "" {
				bare++
			}
		}
		return askToAccept(ctx, open, bare, in, i.errs)
	}
	if i.output == "json" {
		if err := writeJSON(i.out, map[string]any{"toAccept": certificatesToAccept(open)}); err != nil {
			return nil, err
		}
	} else {
		showCertificates(i.out, open)
	}
	fmt.Fprintf(i.errs, "%s\nNo password was sent yet. Put the lines of those that are yours into a file, and run the\nsame with --accept FILE.\n", compareBeforePassword)
	return nil, exitStatus(exitFindings)
}
