package main

import "github.com/spf13/cobra"

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "nodefence",
		Short: "Fencing for Kubernetes: proves that a silent node's machine is off, then lets its workloads move",
		Long: `nodefence watches for nodes that fall silent, asks their machines out of band
(BMCs, clouds, hypervisors) whether they are really off, and only with proof
sets the taint node.kubernetes.io/out-of-service, so that Kubernetes moves the
node's pods and volumes. In doubt it does nothing and says so.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       thisBuild().Version,
	}
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.AddCommand(newInitCommand(), newControllerCommand(), newCheckCommand(), newCaptureCommand(), newPinCommand(), newManifestsCommand(), newProvidersCommand(), newNotifyCommand(), newVersionCommand(), newSimulateCommand(), newPauseCommand(), newResumeCommand())
	root.AddCommand(newStatusCommand(), newExplainCommand(), newHistoryCommand(), newReportCommand(), newReplayCommand(), newImpactCommand(), newWatchdogCommand())
	root.AddCommand(personCommands()...)
	return root
}
