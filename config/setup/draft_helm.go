package setup

import (
	"cmp"
	"strings"

	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// helmInstall returns the Helm command that installs the plan. It keeps the values that were set for an existing release.
// It drops the defaults of that release's chart, which could override the permissions that the chart derives from the file.
func (n Names) helmInstall(p Plan) string {
	file := cmdline.Quote(n.File)
	command := "helm upgrade --install " + cmdline.Quote(cmp.Or(n.Release, "nodefence")) + " config/chart --namespace " + n.Namespace
	// Helm silently drops the first of two equal keys in a values file, so the chart cannot notice a lost channel.
	checked := "nodefence check " + file + " --file-only && " + command
	switch {
	case n.Release == "":
		return checked + " --create-namespace --values " + file
	case n.Values:
		return checked + " --reset-then-reuse-values --values " + file
	}
	command += " --reset-then-reuse-values --set-file config=" + file
	if p.hasWatchdogs() {
		command += " --set watchdog.enabled=true"
	}
	return command
}

// beginValues writes the chart's other values, and indents what follows under config.
func (d *draft) beginValues(image string, watchdogs bool) {
	d.line(0, "")
	if image == "" {
		d.comment(0, ChangeThis+": set the nodefence image that you built and pushed.")
		d.line(0, "# image: {repository: registry.example.com/nodefence, tag: mine}")
	} else {
		repository, digest, _ := strings.Cut(image, "@")
		tag := "latest"
		if at := strings.LastIndex(repository, ":"); at > strings.LastIndex(repository, "/") {
			tag = repository[at+1:]
			repository = repository[:at]
		}
		d.line(0, "image:")
		d.line(2, "repository: %s", yamlString(repository))
		d.line(2, "tag: %q", tag)
		if digest != "" {
			d.line(2, "digest: %q", digest)
		}
	}
	if watchdogs {
		d.line(0, "\nwatchdog: {enabled: true} # runs the agent, which arms a watchdog only after nodefence watchdog test")
	}
	d.line(0, "\nconfig:")
	d.margin = 2
}
