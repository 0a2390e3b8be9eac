package setup

// The Secrets that hold the URLs.
const (
	pagerSecret     = "pager"
	chatSecret      = "chat"
	heartbeatSecret = "heartbeat"
)

// urlFile is a file whose URL becomes a Secret.
type urlFile struct{ secret, file string }

func (n Names) urls() (all []urlFile) {
	for _, u := range []urlFile{{pagerSecret, n.Pager}, {chatSecret, n.Chat}, {heartbeatSecret, n.Heartbeat}} {
		if u.file != "" {
			all = append(all, u)
		}
	}
	return all
}

// paging writes the channels and the dead man's switch.
func (d *draft) paging(names Names) {
	if names.Pager != "" || names.Chat != "" {
		d.line(0, "")
		d.line(0, "notifications:")
	}
	if names.Pager != "" {
		d.channel("oncall", pagerSecret, "Warning # a failover that needs you, or lost protection", names)
	}
	if names.Chat != "" {
		d.channel("chat", chatSecret, "Info # also successful failovers, and what mode Observe would have done", names)
	}
	if names.Heartbeat != "" {
		d.line(0, "")
		d.comment(0, "The dead man's switch alerts you if nodefence itself is down. Give it a period of 1 minute and a grace time of 4 minutes.")
		d.line(0, "heartbeat:")
		d.credentials(heartbeatSecret, names)
	}
}

func (d *draft) channel(name, secret, severity string, names Names) {
	d.line(0, "- name: %s", name)
	d.line(2, "kind: Shoutrrr")
	if names.Cluster != "" {
		d.line(2, "cluster: %s # begins each message; no two clusters may have the same name", yamlString(names.Cluster))
	}
	d.line(2, "severity: %s", severity)
	d.credentials(secret, names)
}
