package check

import (
	"io"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
)

// adviseWatchdogs prints a note for each group whose machines could use a watchdog.
func adviseWatchdogs(out io.Writer, cfg *config.Configuration, nodes []config.NodeView) {
	sizes := map[string]int{}
	for _, n := range nodes {
		if g, _ := cfg.Group(n); g != nil { // The table reports a node that is in two groups.
			sizes[g.Name]++
		}
	}
	for i := range cfg.Groups {
		name := cfg.Groups[i].Name
		if advice := fencing.WatchdogAdvice(sizes[name], cli.DriversOf(cfg, name)); advice != "" {
			cli.PrintWrapped(out, "note: group %s: %s %s", name, advice, fencing.WatchdogCost)
		}
	}
}
