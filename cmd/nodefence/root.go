package main

import "github.com/spf13/cobra"

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "nodefence",
		Short: "Fencing for Kubernetes: prove that an unresponsive node is off, then fail over its workloads",
		Long: `nodefence watches for unresponsive nodes and queries their machines out of band, through a
BMC, cloud or hypervisor. Only with proof that a machine is off does it apply the taint
node.kubernetes.io/out-of-service, so that Kubernetes fails over the node's pods and volumes.
If the evidence is inconclusive, it takes no action and reports why.`,
		Example: `  # See what is happening, and why a node was or was not fenced
  nodefence status
  nodefence explain node-3

  # Emergency stop: no more taints or power-offs (an armed watchdog is not stopped)
  nodefence pause --all --for 1h --reason "investigating"`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       thisBuild().Version,
	}
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	group := func(id, title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title + ":"})
		for _, c := range commands {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	group("inspect", "Inspect nodes and cases", newStatusCommand(), newExplainCommand(), newHistoryCommand(), newReportCommand())
	group("intervene", "Intervene", append(personCommands(), newPauseCommand(), newResumeCommand())...)
	group("install", "Install and configure", newInitCommand(), newManifestsCommand(), newPinCommand(), newProvidersCommand(), newWatchdogCommand(), newControllerCommand())
	group("test", "Test and troubleshoot", newCheckCommand(), newRehearseCommand(), newImpactCommand(), newNotifyCommand(), newCaptureCommand(), newReplayCommand(), newSimulateCommand())
	group("other", "Other commands", newVersionCommand())
	root.SetHelpCommandGroupID("other")
	root.SetCompletionCommandGroupID("other")
	eachCommand(root, acceptDays)
	return root
}

// eachCommand calls visit for c and for every command below it, parents first.
func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		eachCommand(sub, visit)
	}
}
