package stacked

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// configure has nodefence init write the configuration, then sets the mode and adds a notification channel.
func (c *cluster) configure(ctx context.Context) {
	inventory := "Hostname,BMC\n"
	for _, m := range c.machines {
		inventory += m.name() + "," + m.name() + bmcDomain + "\n"
	}
	writeFile("bmcs.csv", inventory)
	writeFile("bmc.yaml", "username: admin\npassword: adminpass\n")
	argv := command(c.Nodefence, "init %s --inventory bmcs.csv --account bmc=bmc.yaml --pause 10ms", c.kubeconfig(c.spare().ip(), "admin"))
	fingerprints, _ := exec.CommandContext(ctx, argv[0], argv[1:]...).Output() // It fails until they are accepted.
	writeFile("accepted.txt", string(fingerprints))
	text := run(ctx, "", append(argv, "--accept", "accepted.txt")...)
	replace := func(old, replacement string) {
		if !strings.Contains(text, old) {
			failf("got this configuration from nodefence init, want one with %q:\n%s", old, text)
		}
		text = strings.ReplaceAll(text, old, replacement)
	}
	if c.has(needsFenceMode) {
		replace("mode: Observe", "mode: Fence")
	} else {
		replace("mode: Observe", "mode: Confirm")
	}
	if c.has(defaults) {
		replace("fast: true", "fast: false")
	}
	writeFile("config.yaml", text+"\nnotifications:\n- {name: lab, kind: Webhook, url: 'http://"+receiverName+"'}\n")
}

// install applies everything but the Deployment, and provides the ServiceAccount's files as in a pod.
func (c *cluster) install(ctx context.Context) {
	const separator, accountDir = "\n---\n", "/run/secrets/kubernetes.io/serviceaccount/"
	all := run(ctx, "", command(c.Nodefence, "manifests --all --config config.yaml --account bmc=bmc.yaml --image lab.test/nodefence:lab")...)
	wanted := slices.DeleteFunc(strings.Split(all, separator), func(o string) bool { return strings.Contains(o, "\nkind: Deployment\n") })
	c.kubectl(ctx, strings.Join(wanted, separator), "apply --server-side --validate=false -f -")
	must(os.MkdirAll(accountDir, 0o755))
	writeFile(accountDir+"token", c.kubectl(ctx, "", "-n nodefence create token nodefence"))
	must(os.Link("api.crt", accountDir+"ca.crt"))
	for _, resource := range []string{"fencingcases", "fencingmachines", "fencingrequests"} {
		c.awaitPath(ctx, "/apis/nodefence.io/v1alpha1/"+resource)
	}
}

// serversOf returns the API servers of a replica's main connection, which it opens first, and of its connection for Leases.
func (c *cluster) serversOf(replica *machine) (main, leases *machine) {
	if acting := (replica == c.spare()) == c.has(ourLeader); acting {
		return c.holder(mainServer), c.holder(leaseServer)
	}
	return c.holder(standbyServer), c.holder(standbyServer)
}

func (c *cluster) startReplicas(ctx context.Context) {
	c.elect(ctx, nodefence, c.holder(ourLeader), []*machine{c.spare()}, func(m *machine) {
		main, leases := c.serversOf(m)
		m.pin(ctx, nodefence, main, leases)
		// As in a pod, the identity survives a restart.
		m.start(ctx, nodefence, slices.Concat(
			command("env", "KUBERNETES_SERVICE_HOST=%s KUBERNETES_SERVICE_PORT=443", serviceIP),
			command(c.Nodefence, "controller --config config.yaml --log-format console --node %[1]s --identity %[1]s", m.name())))
	})
	for _, m := range c.machines {
		c.awaitPath(ctx, "/apis/nodefence.io/v1alpha1/fencingmachines/"+m.name())
	}
}
