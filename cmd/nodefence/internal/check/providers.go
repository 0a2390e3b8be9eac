package check

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

// NewProvidersCommand returns the providers command.
func NewProvidersCommand() *cobra.Command {
	output := "table"
	cmd := &cobra.Command{
		Use:   "providers",
		Short: "List the drivers, their capabilities and the permissions that they need",
		Long: `List the drivers in this binary. Each driver has a page in docs/providers.

IDENTITY is how the driver verifies that it has reached the right machine. "steady off" means
that a restarting machine is never reported as off. "batch" means that the driver can query many
machines in one request.`,
		Example: `  nodefence providers
  nodefence providers -o yaml`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printDrivers(cmd.OutOrStdout(), output, all.About())
		},
	}
	cli.AddOutputFlag(cmd, &output, cli.TableFormats)
	return cmd
}

func printDrivers(out io.Writer, format string, drivers map[string]providers.About) error {
	if err := cli.ValidateOutput(format, cli.TableFormats); err != nil {
		return err
	}
	if cli.IsStructured(format) {
		return cli.WriteData(out, format, drivers)
	}
	machines := document.Section{Head: []string{"driver", "machines"}}
	can := document.Section{Title: "Identity checks and capabilities", Head: []string{"driver", "identity", "can"}}
	needs := document.Section{Title: "Minimum account permissions", Head: []string{"driver", "to", "needs"}}
	for _, name := range slices.Sorted(maps.Keys(drivers)) {
		a := drivers[name]
		machines.Rows = append(machines.Rows, document.Row{Cells: []string{name, a.Machines}})
		can.Rows = append(can.Rows, document.Row{Cells: []string{name, a.Identity, cli.OrDash(strings.Join(Abilities(a), ", "))}})
		needs.Rows = append(needs.Rows, document.Row{Cells: []string{name, "read", a.ToRead}}, document.Row{Cells: []string{"", "power off", cli.OrDash(a.ToPowerOff)}})
	}
	_, err := io.WriteString(out, document.Document{machines, can, needs}.Text(cli.StyleOf(out)))
	return err
}

// Abilities returns the names of a driver's capabilities.
func Abilities(a providers.About) (can []string) {
	for _, ability := range []struct {
		has  bool
		name string
	}{{a.PowerOff, "power off"}, {a.PowerOn, "power on"}, {a.SteadyOff, "steady off"}, {a.Batch, "batch"}} {
		if ability.has {
			can = append(can, ability.name)
		}
	}
	return can
}
