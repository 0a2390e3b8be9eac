package setup

import (
	"cmp"
	"strings"

	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// helmInstall returns the commands that check the file and install the plan. Helm silently drops the first of two equal keys in a
// values file, so the chart cannot notice a lost channel.
func (n Names) helmInstall(p Plan) string {
	command := "nodefence check " + cmdline.Quote(n.File) + " --file-only && " + n.helmUpgrade(p)
	if n.Release == "" && n.secretsCommand(p) == "" { // Otherwise that command has created it.
		command += " --create-namespace"
	}
	return command
}

// helmUpgrade returns the Helm command that installs the plan. It keeps the values that were set for an existing release.
// It drops the defaults of that release's chart, which could override the permissions that the chart derives from the file.
func (n Names) helmUpgrade(p Plan) string {
	file := cmdline.Quote(n.File)
	command := "helm upgrade --install " + cmdline.Quote(cmp.Or(n.Release, "nodefence")) + " config/chart -n " + n.Namespace
	switch {
	case n.Release == "":
		return command + " -f " + file
	case n.Values:
		return command + " --reset-then-reuse-values -f " + file
	}
	command += " --reset-then-reuse-values --set-file config=" + file
	if p.hasWatchdogs() {
		command += " --set watchdog.enabled=true"
	}
	return command
}

// splitImage returns the parts of an image's name.
func splitImage(image string) (repository, tag, digest string) {
	repository, digest, _ = strings.Cut(image, "@")
	if at := strings.LastIndex(repository, ":"); at > strings.LastIndex(repository, "/") {
		return repository[:at], repository[at+1:], digest
	}
	return repository, "latest", digest
}

// beginValues writes the chart's other values, and indents what follows under config.
func (d *draft) beginValues(image string, watchdogs bool) {
	d.line(0, "")
	if image == "" {
		d.comment(0, ChangeThis+": set the nodefence image that you built and pushed.")
		d.line(0, "# image: {repository: registry.example.com/nodefence, tag: mine}")
	} else {
		repository, tag, digest := splitImage(image)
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
