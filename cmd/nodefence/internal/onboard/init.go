package onboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/manifests"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

type initFlags struct {
	cli.Access
	inventories, addresses, accounts []string
	columns                          []string
	accept, file, config             string
	namespace, output, image         string
	pager, chat, heartbeat           string
	unattended, watchdog             bool
	ipmi, fileOnly, unverified, helm bool
	basicAuth, rsaKeyExchange        bool
	timeout, pause                   time.Duration
}

// NewInitCommand returns the init command.
func NewInitCommand() *cobra.Command {
	f := initFlags{}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Generate a configuration from the cluster and a list of machines",
		Long: `Match the cluster's nodes to your machines, and write a complete configuration in Observe mode,
with a comment that explains each setting. Then print the commands that create its Secrets,
install it and test it. Neither the cluster nor any machine is changed.

For production, add --pager and --heartbeat, so that someone is paged when a failover needs an
operator, protection is lost or nodefence is down. Add --chat to see successful failovers too.
Notifications name the cluster as your kubeconfig does, with a suffix if that name is a common default.

With --unattended, hung and broken nodes fail over by themselves once you change the mode to Fence.
That can interrupt the reboot of a node that is not drained. With --watchdog, a server whose BMC is
dead fails over too, but a tested watchdog resets an isolated machine in every mode.

An inventory can be a CSV or Excel file, an Ansible inventory, a NetBox or Ironic export,
Kubernetes manifests (Metal3, Tinkerbell, OpenShift, Medik8s), or a plain list of addresses.
Before it contacts anything, init prints the format, the columns that it uses and the entries that
it skips. If it chooses the wrong column or cannot choose, use --column. With --file-only, init
only reads the inventories, and needs neither a cluster nor a network.

init contacts only the addresses that you specify, and the BMCs that are named in the cluster
(BareMetalHosts, Tinkerbell Hardware and node annotations). Cloud nodes need no inventory,
because their provider IDs identify them.

init first fetches each machine's certificate, and you accept the ones that are yours: at the
prompt in a terminal, or otherwise with --accept. Passwords are sent only to accepted machines.
IPMI has no certificates, so init uses it only if the inventory or --ipmi requests it.

Each account logs in once per machine, one machine at a time. To avoid a lockout, init stops
using an account after its first rejected login. Progress and the estimated remaining time are
shown on standard error.

A machine matches the node with the same system UUID or, if the UUID is missing or not unique,
the same serial number. A name only decides between addresses that report the same identity.

With --unverified, init contacts no machine and needs no account. The installed controller then
records each certificate. Run nodefence pin --from-cluster --write to pin those that you accept.

With --config, init writes nothing. It compares an existing configuration with the current state,
and reports new and removed nodes, moved machines and changed certificates.

Exit status: 0 if every node has a machine (with --config: if nothing has changed); 2 if you must
accept certificates first, a node has no machine, or something has changed; 1 if init failed.
With --file-only: 0 if every entry was used; 2 if some were skipped.`,
		Example: `  # Generate Helm values from a spreadsheet
  nodefence init --inventory racks.xlsx --account bmc=cluster/bmc.yaml --helm --out cluster/values.yaml

  # The same, on a workstation that cannot reach the BMCs
  nodefence init --inventory racks.xlsx --unverified --helm --out cluster/values.yaml

  # Generate a plain configuration, for an installation without Helm
  nodefence init --inventory racks.xlsx --account bmc=bmc.yaml --out nodefence.yaml

  # Add the settings for production
  nodefence init --inventory racks.xlsx --unverified --helm --unattended --pager pager.url --chat chat.url --heartbeat heartbeat.url

  # Show what init reads from a file, with the addresses in the column "iDRAC"
  nodefence init --inventory racks.xlsx --column address=iDRAC --file-only

  # Without a terminal: save the fingerprints, verify them, then accept them
  nodefence init --addresses 10.0.0.0/24 --account bmc=bmc.yaml < /dev/null > accepted.txt
  nodefence init --addresses 10.0.0.0/24 --account bmc=bmc.yaml --accept accepted.txt

  # Show what has changed since the configuration was written
  nodefence init --config cluster/values.yaml`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.UsageError(cmd, "unexpected argument %q; to pass a list of machines, use --inventory", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.image != "" {
				if err := manifests.CheckImage(cmd); err != nil {
					return err
				}
			}
			i := initRun{initFlags: f, registry: all.Registry(), in: cmd.InOrStdin(), out: cmd.OutOrStdout(), errs: cmd.ErrOrStderr()}
			return i.run(cmd.Context())
		},
	}
	fl := cmd.Flags()
	f.Access.AddFlags(fl)
	fl.StringArrayVar(&f.inventories, "inventory", nil, "file that lists machines, or - for standard input; can be repeated")
	fl.StringArrayVar(&f.columns, "column", nil, "FIELD=TITLE: read a field such as address, node or port from the column with this title or number, or from this key; can be repeated")
	fl.BoolVar(&f.fileOnly, "file-only", false, "print the machines in the inventories, and contact neither the cluster nor any machine")
	fl.StringArrayVar(&f.addresses, "addresses", nil, fmt.Sprintf("network or range to scan for BMCs, such as 10.0.0.0/24 (at most %d addresses); can be repeated", inventory.MaxRange))
	fl.StringArrayVar(&f.accounts, "account", nil, "NAME=FILE for a YAML file with username and password, or NAME for an existing Secret; can be repeated")
	fl.StringVar(&f.accept, "accept", "", "file with the fingerprints of the certificates that you accept")
	fl.BoolVar(&f.ipmi, "ipmi", false, "use IPMI for listed machines that do not support Redfish")
	fl.BoolVar(&f.basicAuth, "basic-auth", false, "use basic authentication for Redfish, even if a BMC offers sessions")
	fl.BoolVar(&f.rsaKeyExchange, "allow-rsa-key-exchange", false, "allow TLS without forward secrecy for Redfish, which old BMCs need")
	fl.StringVar(&f.file, "out", "", "output file; must not exist yet (default: standard output)")
	fl.StringVar(&f.config, "config", "", "compare this configuration with the current nodes and machines, and write nothing")
	fl.BoolVar(&f.unverified, "unverified", false, "match machines to nodes by name, and contact only the API server")
	fl.BoolVar(&f.helm, "helm", false, "write a values file for the Helm chart")
	fl.StringVar(&f.image, "image", "", "container image of the controller, for the values file or the installation command")
	fl.BoolVar(&f.unattended, "unattended", false, "add the settings with which mode Fence promptly fails over hung and broken servers and hypervisor guests")
	fl.BoolVar(&f.watchdog, "watchdog", false, "add the watchdog provider to each group of servers, and run its agent")
	fl.StringVar(&f.pager, "pager", "", "file with the URL of a paging service, such as pagerduty://events.pagerduty.com/KEY; adds a channel for warnings")
	fl.StringVar(&f.chat, "chat", "", "file with the URL of a chat or a mail server; adds a channel that also reports successful failovers")
	fl.StringVar(&f.heartbeat, "heartbeat", "", "file with the URL of a dead man's switch, which alerts you if nodefence is down")
	cli.AddNamespaceFlag(fl, &f.namespace)
	cli.AddOutputFlag(cmd, &f.output, cli.TextFormats)
	fl.DurationVar(&f.timeout, "timeout", 20*time.Second, "how long to wait for each machine to respond")
	fl.DurationVar(&f.pause, "pause", time.Second, "delay between two logins with the same account")
	cmd.MarkFlagsMutuallyExclusive("config", "out")
	cli.StopOnInterrupt(cmd)
	return cmd
}

// These errors say what an interrupted command has not done.
var (
	errNoPasswordSent = fmt.Errorf("%w; no password was sent", cli.ErrInterrupted)
	errNothingWritten = fmt.Errorf("%w; nothing was written", cli.ErrInterrupted)
)

// initRun is one run of init.
type initRun struct {
	initFlags
	registry  providers.Registry
	in        io.Reader
	out, errs io.Writer

	cl          *cli.Cluster
	cluster     *clusterInventory
	names       setup.Names
	accountList []setup.Account
	credentials map[string]providers.Credentials
	endpoints   []*setup.Endpoint
	// shown holds the endpoints' current fingerprints.
	shown map[*setup.Endpoint]string
	// readWithoutTLS counts the endpoints that were read although they presented no certificate, as with IPMI.
	readWithoutTLS int
	// handshakeFailed is set for the endpoints that accepted a connection, but presented no certificate.
	handshakeFailed map[*setup.Endpoint]bool
}

func (i *initRun) validate() error {
	if err := cli.ValidateOutput(i.output, cli.TextFormats); err != nil {
		return err
	}
	switch {
	case len(i.inventories) == 0 && i.fileOnly:
		return errors.New("--file-only: specify the file with --inventory")
	case len(i.inventories) == 0 && len(i.columns) > 0:
		return errors.New("--column: specify the file with --inventory")
	case i.fileOnly && i.file != "":
		return errors.New("--file-only writes no configuration; to write one without contacting the machines, use --unverified instead")
	case i.unverified && (i.config != "" || i.accept != "" || len(i.addresses) > 0):
		return errors.New("--unverified contacts no machine, so it cannot be combined with --config, --accept or --addresses")
	case i.unverified && i.ipmi:
		return errors.New(`--unverified cannot find out which machines lack Redfish; instead of --ipmi, put IPMI in a "Protocol" column`)
	case (i.config != "" || i.fileOnly) && i.addsSettings():
		return errors.New("--config and --file-only write no configuration, so they cannot be combined with --unattended, --watchdog, --pager, --chat or --heartbeat")
	case i.timeout <= 0:
		return fmt.Errorf("--timeout: must be positive, but is %s", i.timeout)
	case i.pause < 0:
		return fmt.Errorf("--pause: must not be negative, but is %s", i.pause)
	}
	if i.file != "" {
		if _, err := os.Lstat(i.file); err == nil {
			return fmt.Errorf("--out: %s already exists and will not be overwritten; delete it to start again, or see what has changed since it was written with --config %s", i.file, i.file)
		}
		if _, err := os.Stat(filepath.Dir(i.file)); err != nil { // fail before the machines are read
			return fmt.Errorf("--out: create its directory first: %w", err)
		}
	}
	return cli.ValidateNamespace(cmp.Or(i.namespace, cli.DefaultNamespace()))
}

func (i *initRun) run(ctx context.Context) error {
	if i.file == "-" {
		i.file = ""
	}
	if err := i.validate(); err != nil {
		return err
	}
	if err := i.checkURLs(ctx); err != nil {
		return err
	}
	rows, reports, err := i.readInventories(ctx) // a bad file fails before anything is contacted
	if err != nil {
		return err
	}
	if i.fileOnly {
		return i.printInventories(reports)
	}
	for _, r := range reports {
		fmt.Fprint(i.errs, r.summary())
	}
	if i.cl, err = cli.Connect(ctx, &i.Access); err != nil {
		return err
	}
	i.findInstallation(ctx)
	if err := i.readAccounts(ctx); err != nil {
		return err
	}
	if i.cluster, err = readCluster(ctx, i.cl); err != nil {
		return err
	}
	if err := kube.CheckServerVersion(i.cl.Server, fencing.Confirm, false); err != nil {
		i.printf("note: before you use a mode other than Observe: %v", err)
	}
	for _, note := range i.cluster.notes {
		i.printf("%s", note)
	}
	if i.config != "" {
		return i.compare(ctx, rows)
	}
	left := i.gather(rows)
	if left > 0 {
		i.printf("skipped %d listed machines whose names match no node, because every node already has a listed machine with its name", left)
	}
	if err := checkSize(estimateSize(i.cluster.nodes, i.endpoints)); err != nil {
		return fmt.Errorf("no machine was contacted, because %w", err)
	}
	if i.unverified {
		plan, strays := setup.NewUnverifiedPlan(i.cluster.nodes, i.endpoints)
		return i.finish(ctx, plan, strays)
	}
	if err := i.acceptCertificates(ctx, nil); err != nil {
		return err
	}
	machines := i.scan(ctx)
	pairs := setup.Match(i.cluster.nodes, machines)
	missing := setup.Missing(i.cluster.nodes, i.endpoints, machines, pairs)
	plan := setup.NewPlan(i.cluster.nodes, pairs, missing)
	return i.finish(ctx, plan, i.unmatchedAddresses(machines, pairs))
}

// gather sets the endpoints for rows and for the machines that the cluster lists. It returns the
// number of rows that belong to other clusters.
func (i *initRun) gather(rows []inventory.Machine) (left int) {
	i.endpoints, left = setup.Gather(i.withoutNodeAddresses(slices.Concat(rows, i.cluster.rows)), i.cluster.nodes)
	setup.AssignAccounts(i.endpoints, i.accountList)
	for _, e := range i.endpoints {
		e.BasicAuth = i.basicAuth
		e.RSAKeyExchange = i.rsaKeyExchange
	}
	return left
}

// withoutNodeAddresses drops the rows that give a Node's own address as a BMC's, so that no BMC password goes to a node by
// mistake. An emulator or Intel AMT can share that address, so a row with a port or from --config gets only a warning.
func (i *initRun) withoutNodeAddresses(rows []inventory.Machine) []inventory.Machine {
	var kept, dropped []string
	rows = slices.DeleteFunc(rows, func(r inventory.Machine) bool {
		node, hasPort := i.cluster.addresses.Owner(r.Address)
		if node == "" || slices.Contains(setup.Hypervisors, r.Driver) {
			return false
		}
		described := r.Address + " (" + node + ")"
		if hasPort || i.config != "" && r.Place == i.config {
			kept = append(kept, described)
			return false
		}
		dropped = append(dropped, described)
		return true
	})
	if len(dropped) > 0 {
		i.printf("skipped each address that is a Node's own address, and so probably not its BMC's: %s; list the BMCs' addresses instead, "+
			"or add the port if a BMC shares its node's address", cli.JoinNames(dropped))
	}
	cli.WarnAboutNodeAddresses(i.errs, kept)
	return rows
}

func (i *initRun) printf(format string, args ...any) {
	cli.PrintWrapped(i.errs, format, args...)
}

// findInstallation sets the namespace, and the names that make the printed commands fit an existing installation.
func (i *initRun) findInstallation(ctx context.Context) {
	i.namespace = i.cl.Namespace(ctx, i.namespace)
	installed, _ := i.cl.FindInstallation(ctx) // A user who cannot look cannot install either.
	if installed.Namespace != "" && installed.Namespace != i.namespace {
		i.printf("warning: nodefence is installed in namespace %s, and a cluster has only one installation; uninstall it first, or omit --namespace", installed.Namespace)
	}
	defaultFile := "nodefence.yaml"
	if i.helm {
		defaultFile = "cluster/values.yaml"
	}
	i.names = setup.Names{
		Namespace: i.namespace, File: cmp.Or(i.file, defaultFile), Accounts: map[string]string{}, Values: i.helm, Image: i.image, Release: installed.Release,
		Pager: i.pager, Chat: i.chat, Heartbeat: i.heartbeat, Cluster: clusterName(i.ClusterName(), i.cl.Config),
		Kubeconfig: i.Kubeconfig, Context: cli.ClusterOf(i.errs).Context,
	}
}

// readAccounts reads the account files and Secrets.
func (i *initRun) readAccounts(ctx context.Context) error {
	i.credentials = map[string]providers.Credentials{}
	if i.unverified && len(i.accounts) == 0 {
		i.accountList = []setup.Account{{Name: "bmc"}}
	}
	for _, text := range i.accounts {
		a, err := cli.ParseAccount(text)
		if err != nil {
			return err
		}
		c, err := a.Read(ctx, i.cl, i.namespace)
		if err != nil && (!i.unverified || a.File != "") { // The Secret may be created later.
			return err
		}
		if _, twice := i.credentials[a.Name]; twice {
			return fmt.Errorf("--account: %s is given twice", a.Name)
		}
		cli.WarnAboutCredentials(i.errs, c)
		i.credentials[a.Name] = c
		i.names.Accounts[a.Name] = a.File
		i.accountList = append(i.accountList, setup.Account{Name: a.Name, Username: c.Username})
	}
	return nil
}

// acceptCertificates fetches the certificates and has the operator accept those that are not in
// known.
func (i *initRun) acceptCertificates(ctx context.Context, known accepted) error {
	if !slices.ContainsFunc(i.endpoints, func(e *setup.Endpoint) bool { return e.WhyUnread == "" }) {
		return nil
	}
	timeout := 10 * time.Second
	if len(i.addresses) > 0 { // most addresses of a range do not respond
		timeout /= 2
	}
	timeout = min(i.timeout, timeout)
	rounds := (len(i.endpoints) + maxConcurrentFetches - 1) / maxConcurrentFetches
	status := fmt.Sprintf("fetching certificates from %s (at most %s)", count(len(i.endpoints), "1 address", "%d addresses"), time.Duration(rounds)*timeout)
	if _, live := cli.Terminal(i.errs); !live {
		i.printf("%s", status)
	}
	stop := cli.ShowWaiting(i.errs, status)
	shown := certificatesOf(ctx, i.registry, i.endpoints, timeout)
	stop()
	if ctx.Err() != nil {
		return errNoPasswordSent
	}
	i.shown = map[*setup.Endpoint]string{}
	i.handshakeFailed = map[*setup.Endpoint]bool{}
	for _, s := range shown {
		i.handshakeFailed[s.endpoint] = s.handshakeFailed
		if s.Problem == "" {
			i.shown[s.endpoint] = s.Certificates[0].Fingerprint
		}
	}
	approved := accepted{}
	approved.add(known)
	if i.accept != "" {
		given, err := cli.AwaitInput(ctx, func() (accepted, error) { return readAccepted(i.accept, i.in) })
		if err != nil {
			return fmt.Errorf("--accept: %w", err)
		}
		approved.add(given)
	}
	open := slices.DeleteFunc(slices.Clone(shown), func(s shownCertificate) bool {
		// A certificate that differs from the configured one is reported as a change.
		configured := i.config != "" && slices.ContainsFunc(s.endpoint.Rows, func(r inventory.Machine) bool { return r.Place == i.config })
		return s.Problem != "" || configured || approved.has(s.endpoint.Address, s.Certificates[0].Fingerprint)
	})
	if len(open) > 0 && i.accept == "" {
		given, err := i.requestAcceptance(ctx, open)
		if err != nil {
			return err
		}
		approved.add(given)
	}
	approved.accept(shown)
	return nil
}

// requestAcceptance prompts in a terminal. Otherwise it prints the input for --accept and ends the
// command.
func (i *initRun) requestAcceptance(ctx context.Context, open []shownCertificate) (accepted, error) {
	if in := cli.TerminalInput(i.in); in != nil {
		ipmiOnly := 0
		for _, e := range i.endpoints {
			if e.WhyUnread == "" && e.IPMI && i.shown[e] == "" {
				ipmiOnly++
			}
		}
		return askToAccept(ctx, open, ipmiOnly, in, i.errs)
	}
	if cli.IsStructured(i.output) {
		if err := cli.WriteData(i.out, i.output, map[string]any{"toAccept": certificatesToAccept(open)}); err != nil {
			return nil, err
		}
	} else {
		showCertificates(i.out, open)
	}
	fmt.Fprintf(i.errs, "%s\nNo password was sent yet. Save the lines for the machines that you have verified to a file,\nthen run the same command with --accept FILE.\n", compareBeforePassword)
	return nil, cli.ExitStatus(cli.ExitFindings)
}
