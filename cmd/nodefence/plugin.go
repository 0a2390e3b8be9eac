package main

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
)

// pluginName is the file name by which kubectl finds the program.
const pluginName = "kubectl-nodefence"

// usePluginName changes the help to say "kubectl nodefence" if the program runs as a kubectl
// plugin.
func usePluginName(root *cobra.Command, program string) {
	if strings.TrimSuffix(filepath.Base(program), ".exe") != pluginName {
		return
	}
	const name = "kubectl nodefence"
	root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: name}
	eachCommand(root, func(c *cobra.Command) { c.Example = strings.ReplaceAll(c.Example, "  nodefence ", "  "+name+" ") })
}
