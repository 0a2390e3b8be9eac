package onboard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

type pinFlags struct {
	cli.Access
	config, output, accept string
	fromCluster, write     bool
	timeout, wait          time.Duration
}

// compareFirst accompanies every list of certificates.
const compareFirst = `nodefence cannot verify that these addresses belong to your BMCs. Compare each fingerprint with
the one on the BMC's own console before you add it to the configuration.
`

// NewPinCommand returns the pin command.
func NewPinCommand() *cobra.Command {
	f := pinFlags{}
	cmd := &cobra.Command{
		Use:   "pin ADDRESS... | pin --config FILE",
		Short: "Show BMC certificates and the configuration that pins them",
		Long: `Connect to each address with TLS, show the certificate that the BMC presents, and print the
configuration lines that pin it. With --config, do this for the machines of all nodes that the
configuration selects. No BMC credentials are read or sent.

With --from-cluster, the command contacts only the API server. It shows the certificates that
the installed controller has rejected. Right after the installation, add --wait.

With --write, it adds the fingerprints that you accept to the file, and keeps its comments and
layout. You accept them at the prompt in a terminal, or otherwise with --accept.

The command cannot verify that the certificate belongs to your BMC. Compare the fingerprint with
the one on the BMC's own console before you use it.

Exit status: 0 if every endpoint presented a certificate; 2 if one did not, or was not accepted;
1 if the command itself failed.`,
		Example: `  nodefence pin 10.0.0.11 bmc-2.example.com:8443
  nodefence pin --config nodefence.yaml -o json
  nodefence pin --config cluster/values.yaml --write
  nodefence pin --config cluster/values.yaml --from-cluster --write`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, addresses []string) error {
			return runPin(cmd.Context(), f, addresses, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	fl := cmd.Flags()
	fl.StringVar(&f.config, "config", "", "query all machines in this configuration or Helm values file instead of ADDRESS")
	fl.BoolVar(&f.fromCluster, "from-cluster", false, "read the certificates from the FencingMachines, and contact no machine")
	fl.BoolVar(&f.write, "write", false, "add the accepted fingerprints to the file in --config")
	fl.StringVar(&f.accept, "accept", "", "with --write: file with the fingerprints that you accept, one per line or as this command prints them")
	fl.DurationVar(&f.wait, "wait", 0, "with --from-cluster: how long to wait until the controller has checked every machine")
	f.Access.AddClusterFlags(fl)
	cli.AddOutputFlag(cmd, &f.output, cli.TextFormats)
	fl.DurationVar(&f.timeout, "timeout", 10*time.Second, "how long to wait for each endpoint")
	cli.StopOnInterrupt(cmd)
	return cmd
}

func runPin(ctx context.Context, f pinFlags, addresses []string, in io.Reader, out, errs io.Writer) error {
	if err := cli.ValidateOutput(f.output, cli.TextFormats); err != nil {
		return err
	}
	switch {
	case f.config == "" && len(addresses) == 0:
		return errors.New("missing argument ADDRESS: specify BMC addresses, or --config for all machines in a configuration")
	case f.config != "" && len(addresses) > 0:
		return errors.New("specify either addresses or --config, not both")
	case f.timeout <= 0:
		return fmt.Errorf("--timeout: must be positive, but is %s", f.timeout)
	case (f.fromCluster || f.write) && f.config == "":
		return errors.New("--from-cluster and --write need --config")
	case f.write && (f.config == config.Stdin || cli.IsStructured(f.output)):
		return errors.New("--write needs the name of a file in --config, and prints no JSON or YAML")
	case f.wait < 0, f.wait > 0 && !f.fromCluster:
		return errors.New("--wait needs --from-cluster, and must not be negative")
	case f.accept != "" && !f.write:
		return errors.New("--accept needs --write")
	}
	if f.config == "" {
		pins, err := addressPins(addresses)
		if err != nil {
			return err
		}
		fetchAll(ctx, f.timeout, pins)
		return f.show(pins, out, errs)
	}
	cfg, err := cli.AwaitInput(ctx, func() (*config.Configuration, error) { return config.LoadOnWorkstation(f.config, all.Registry()) })
	if err != nil {
		return fmt.Errorf("configuration %s: %w", f.config, err)
	}
	pins, err := configuredPins(ctx, f, cfg, errs)
	if err != nil {
		return err
	}
	if f.write {
		return f.writePins(ctx, cfg, pins, in, out, errs)
	}
	return f.show(pins, out, errs)
}

// show prints the certificates, and returns the exit status.
func (f pinFlags) show(pins []Pin, out, errs io.Writer) error {
	if f.fromCluster && len(pins) == 0 {
		fmt.Fprintln(errs, "The controller has rejected no certificate.")
	}
	if slices.ContainsFunc(pins, func(p Pin) bool { return p.Problem == "" }) {
		fmt.Fprint(errs, compareFirst)
	}
	if err := printPins(out, f.output, pins); err != nil {
		return err
	}
	if slices.ContainsFunc(pins, func(p Pin) bool { return p.Problem != "" }) {
		return cli.ExitStatus(cli.ExitFindings)
	}
	return nil
}

// addressPins accepts the same addresses as the redfish driver.
func addressPins(addresses []string) ([]Pin, error) {
	driver, err := all.Registry()["redfish"](providers.Settings{Name: "pin", Now: time.Now})
	if err != nil {
		return nil, err
	}
	pins := make([]Pin, 0, len(addresses))
	for i, a := range addresses {
		name := "NODE"
		if len(addresses) > 1 {
			name = fmt.Sprintf("NODE-%d", i+1)
		}
		pins = append(pins, newPin(driver, name, config.NodeMachine{Address: a}))
	}
	return pins, nil
}

// configuredPins returns the certificates of the configured machines.
func configuredPins(ctx context.Context, f pinFlags, cfg *config.Configuration, errs io.Writer) ([]Pin, error) {
	cl, err := cli.Connect(ctx, &f.Access)
	if err != nil {
		return nil, err
	}
	nodes, err := cl.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	var pins []Pin
	for i := range nodes.Items {
		view := fleet.View(&nodes.Items[i])
		group, err := cfg.Group(view)
		if err != nil {
			pins = append(pins, Pin{Node: view.Name, Problem: err.Error()})
		}
		if group == nil {
			continue
		}
		for _, path := range group.ManagementPaths() {
			driver := path.Provider().Driver()
			if _, ok := driver.(providers.TLSDriver); !ok {
				fmt.Fprintf(errs, "node %s: the driver %s of provider %s has no certificates\n", view.Name, path.Provider().DriverName, path.Provider().Name)
				continue
			}
			p := configuredPin(group, path, view)
			p.onProvider = cfg.PinsOnProvider(path, view.Name)
			pins = append(pins, p)
		}
	}
	if f.fromCluster {
		return awaitRecorded(ctx, cl, pins, f.wait, errs)
	}
	fetchAll(ctx, f.timeout, pins)
	return pins, nil
}

func configuredPin(group *config.Group, path *config.ManagementPath, node config.NodeView) Pin {
	entry, err := path.Entry(node)
	if err != nil {
		return Pin{Node: node.Name, Group: group.Name, Provider: path.Provider().Name, Problem: err.Error()}
	}
	p := newPin(path.Provider().Driver(), node.Name, entry)
	p.Group = group.Name
	p.Provider = path.Provider().Name
	p.path = path
	p.machine, err = path.Machine(node)
	if err != nil {
		p.fail(err.Error())
	}
	return p
}

// maxConcurrentFetches is high because a range has hundreds of addresses that time out.
const maxConcurrentFetches = 32

// fetchAll fetches the endpoints' certificates concurrently.
func fetchAll(ctx context.Context, timeout time.Duration, pins []Pin) {
	slots := make(chan struct{}, maxConcurrentFetches)
	var wg sync.WaitGroup
	for i := range pins {
		if pins[i].Problem != "" {
			continue
		}
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			pins[i].fetch(ctx)
		})
	}
	wg.Wait()
}
