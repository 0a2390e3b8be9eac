package check

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
	"github.com/nodefence/nodefence/providers/capture"
)

const defaultCaptureFile = "capture.json"

type captureFlags struct {
	cli.Access
	provider, file string
	watch          time.Duration
	configFlags
}

// NewCaptureCommand returns the capture command.
func NewCaptureCommand() *cobra.Command {
	f := captureFlags{}
	cmd := &cobra.Command{
		Use:   "capture NODE",
		Short: "Record a BMC's responses, or measure its timing",
		Long: `Query a node's machine once, as the controller would, and save the requests and responses to a
file. This supports the redfish, ipmi and bmc drivers, and changes neither node nor machine.

Passwords, addresses, serial numbers, UUIDs and host names are replaced with consistent
placeholders, and text that no driver needs is omitted. Review the file before you share it.

To evaluate the file as if it were the machine, run: nodefence check --capture FILE

With --watch, capture keeps reading the machine while you power-cycle it and restart its BMC. It
prints a timeline, reports whether proof.hold, proof.holdDomain and powerOff.startWithin are long
enough, and adds both to the file. After three power cycles, it also prints the proof.hold that
they support. Press Ctrl-C to finish early.

Exit status: 0 if the file was written, regardless of the machine's responses; 1 otherwise.
With --watch: 2 if a setting is too short or was not measured.`,
		Example: `  nodefence capture node-3 --config nodefence.yaml
  nodefence check --capture capture.json

  # Measure a power cycle and a BMC restart
  nodefence capture node-3 --config nodefence.yaml --watch 30m

  # Before the Secret exists, read the account from a file
  nodefence capture node-3 --config nodefence.yaml --account bmc=bmc.yaml`,
		Args: cli.OneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			return runCapture(cmd.Context(), f, args[0], cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
		ValidArgsFunction: cli.Complete(&f.Access, cli.NodeNames),
	}
	fl := cmd.Flags()
	f.addConfigFlags(cmd)
	f.Access.AddClusterFlags(fl)
	fl.StringVar(&f.provider, "provider", "", "provider to query, if the machine has several (default: the first)")
	fl.StringVarP(&f.file, "file", "f", defaultCaptureFile, "output file, which must not exist yet, or - for standard output")
	fl.DurationVar(&f.watch, "watch", 0, "keep reading for up to this long, and measure the machine's power cycle, boot and BMC restart")
	return cmd
}

func runCapture(ctx context.Context, f captureFlags, node string, out, errs io.Writer) error {
	if f.watch < 0 || f.watch > maxWatch {
		return fmt.Errorf("--watch: must be between 0s and %s, but is %s", maxWatch, f.watch)
	}
	cfg, given, err := f.load(ctx, errs)
	if err != nil {
		return err
	}
	cl, err := cli.Connect(ctx, &f.Access)
	if err != nil {
		return err
	}
	cfg, err = f.inCluster(ctx, cl, cfg, errs)
	if err != nil {
		return err
	}
	defer cfg.Close()
	n, err := cl.API.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read the node: %w", err)
	}
	a := f.fleet(cl, cfg, given).Assign(n)
	path, err := managementPath(a, node, f.provider)
	if err != nil {
		return err
	}
	if err := rejectForeignUUID(ctx, cl, fleet.View(n), path.Expected.UUID); err != nil {
		return err
	}
	options, err := captureOptions(cfg, path.Provider)
	if err != nil {
		return err
	}
	call, cancel := context.WithTimeout(ctx, a.Policy.ReadTimeout)
	defer cancel()
	m, err := path.Resolve(call)
	if err != nil {
		return err
	}
	c, r := capture.Take(call, path.Driver, m, options)
	if len(c.Answers) == 0 {
		return fmt.Errorf("no request was sent to the machine: %s", r.Failure.Message)
	}
	save, err := f.destination(out, errs)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	name := f.file
	if name == "-" {
		name, out = "the capture", errs
	}
	var status error
	if f.watch > 0 {
		kubelet := func(ctx context.Context) (kubeletState, error) { return readKubelet(ctx, cl, node) }
		report, err := machineWatch{a.Policy, m, path.Driver.Read, kubelet, out, errs}.run(ctx, r, f.watch)
		if err != nil {
			return fmt.Errorf("--watch: %w", err)
		}
		status = report.print(out)
		c.Watch, err = json.Marshal(report)
		if err != nil {
			return err
		}
	}
	if save == nil {
		return status
	}
	if err := writeCapture(save, c); err != nil {
		return err
	}
	match, _ := m.Expected.Match(r.Identity)
	fmt.Fprintf(out, "wrote %s with %d responses. Result: power %s, identity %s\n", name, len(c.Answers), r.Power, match)
	if r.Failed() {
		cli.Printf(out, "%s\n", r.Failure.Message)
	}
	fmt.Fprintln(errs, "review the file before you share it")
	return status
}

// destination returns the function that saves the capture. It tries the file first, so that no measurement is lost.
// A measurement is also useful without a file, so save is nil if it runs in a read-only directory, as in the controller's pod.
func (f captureFlags) destination(out, errs io.Writer) (save func([]byte) error, err error) {
	if f.file == "-" {
		return func(text []byte) error {
			_, err := out.Write(text)
			return err
		}, nil
	}
	save = func(text []byte) error { return cli.CreateFile(f.file, text, 0o600) }
	const advice = "to save the capture, add --file - and redirect the output"
	switch err := save(nil); {
	case err == nil:
		return save, os.Remove(f.file)
	case !errors.Is(err, syscall.EROFS) && !errors.Is(err, os.ErrPermission):
		return nil, err
	case f.watch == 0 || f.file != defaultCaptureFile:
		return nil, fmt.Errorf("%w; %s", err, advice)
	}
	cli.PrintWrapped(errs, "note: the current directory is read-only, as in the controller's pod, so the results are only printed; %s", advice)
	return nil, nil
}

// managementPath returns the node's path through the named provider, or its first path if provider
// is empty.
func managementPath(a fleet.Assignment, node, provider string) (fleet.ManagementPath, error) {
	switch {
	case a.Problem != "":
		return fleet.ManagementPath{}, errors.New(a.Problem)
	case !a.Managed || len(a.Paths) == 0:
		return fleet.ManagementPath{}, fmt.Errorf("no group in the configuration selects node %s", node)
	}
	for _, path := range a.Paths {
		switch {
		case provider != "" && path.Provider != provider:
		case path.Unaddressed != "":
			return path, errors.New(path.Unaddressed)
		default:
			return path, nil
		}
	}
	return fleet.ManagementPath{}, fmt.Errorf("--provider: node %s does not use provider %q", node, provider)
}

// rejectForeignUUID returns an error if expected is another Node's UUID. It lists the Nodes only for a configured value.
func rejectForeignUUID(ctx context.Context, cl *cli.Cluster, node config.NodeView, expected string) error {
	if expected == node.SystemUUID {
		return nil
	}
	nodes, err := cl.API.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	return node.RejectForeignUUID(expected, cli.UUIDsOf(nodes.Items).UsedByOtherNode)
}

// captureOptions returns a provider's options, or an error if its driver does not support capture.
func captureOptions(cfg *config.Configuration, provider string) (json.RawMessage, error) {
	for i := range cfg.Providers {
		switch p := &cfg.Providers[i]; {
		case p.Name != provider:
		case !slices.Contains(capture.Drivers(), p.DriverName):
			return nil, fmt.Errorf("driver %s does not support capture; supported drivers: %s", p.DriverName, strings.Join(capture.Drivers(), ", "))
		default:
			return json.RawMessage(p.Options), nil
		}
	}
	return nil, fmt.Errorf("the configuration has no provider %s", provider)
}

func writeCapture(save func([]byte) error, c *capture.Capture) error {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", " ")
	if err := enc.Encode(c); err != nil {
		return err
	}
	if err := save(text.Bytes()); err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	return nil
}

// CaptureResult is the output of check --capture.
type CaptureResult struct {
	Power    string `json:"power"`
	Identity string `json:"identity"`
	// Why explains the result of the identity comparison.
	Why      string `json:"why,omitempty"`
	Failure  string `json:"failure,omitempty"`
	Message  string `json:"message,omitempty"`
	Conflict string `json:"conflict,omitempty"`
	Raw      string `json:"raw,omitempty"`
	// Wrong lists the differences from the capture's expected result.
	Wrong []string `json:"wrong"`
}

// checkCapture evaluates a capture as if it were the machine.
func checkCapture(ctx context.Context, f checkFlags, out io.Writer) error {
	c, err := capture.Load(f.capture)
	if err != nil {
		return err
	}
	p, err := capture.Play(ctx, c, all.Registry())
	if err != nil {
		return err
	}
	r := p.Reading
	got := CaptureResult{
		Power: r.Power.String(), Identity: p.Match.String(), Why: p.MatchWhy, Failure: r.Failure.Kind.String(), Message: r.Failure.Message,
		Conflict: r.Hints.Conflict, Raw: r.Raw, Wrong: []string{},
	}
	if c.Right != nil {
		got.Wrong = append(got.Wrong, c.Right.Diff(p)...)
	}
	if cli.IsStructured(f.output) {
		err = cli.WriteData(out, f.output, got)
	} else {
		got.print(out, c.Right != nil)
	}
	if err == nil && len(got.Wrong) > 0 {
		return cli.ExitStatus(cli.ExitFindings)
	}
	return err
}

// print writes the result as text. judged is true if the capture has an expected result.
func (c *CaptureResult) print(out io.Writer, judged bool) {
	fmt.Fprintf(out, "power     %s\nidentity  %s: %s\n", c.Power, c.Identity, c.Why)
	for _, line := range []struct{ name, text string }{{"failure", strings.TrimSpace(c.Failure + " " + c.Message)}, {"conflict", c.Conflict}, {"raw", c.Raw}} {
		if line.text != "" {
			fmt.Fprintf(out, "%-9s %s\n", line.name, line.text)
		}
	}
	for _, w := range c.Wrong {
		fmt.Fprintln(out, "WRONG:", providers.Sanitize(w))
	}
	switch {
	case !judged:
		fmt.Fprintf(out, "\nIf this result is wrong, add the expected result to the file, for example:\n  \"right\": {\"power\": %q, \"identity\": %q}\n", fencing.Off, fencing.IdentityProved)
	case len(c.Wrong) == 0:
		fmt.Fprintln(out, "the result is as expected")
	}
}
