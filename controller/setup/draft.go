package setup

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/nodefence/nodefence/config"
)

// Names are those by which a draft speaks of things outside itself.
type Names struct {
	// Namespace is where nodefence and its Secrets are.
	Namespace string
	// File is the draft's own name.
	File string
	// Accounts are the files with the accounts, by the names of their Secrets; empty for a Secret that the cluster has.
	Accounts map[string]string
}

// Check gives the command that reads each machine, before the Secrets are there.
func (n Names) Check(p Plan) string {
	return "nodefence check --config " + shellWord(n.File) + n.inNamespace() + n.accounts(p)
}

func (n Names) inNamespace() string {
	if n.Namespace == "nodefence" {
		return ""
	}
	return " --namespace " + n.Namespace
}

// accounts names the files with the accounts that the plan needs.
func (n Names) accounts(p Plan) (flags string) {
	for _, s := range p.Secrets() {
		file, given := n.Accounts[s]
		if !given && s != kubeconfigSecret {
			file = s + ".yaml"
		}
		if file != "" {
			flags += " --account " + s + "=" + shellWord(file)
		}
	}
	return flags
}

// Install gives the command that installs all that the plan needs. It holds no password.
func (n Names) Install(p Plan) string {
	return "nodefence manifests --all --config " + shellWord(n.File) + n.inNamespace() + n.accounts(p) + " | kubectl apply -f -"
}

var shellSafe = regexp.MustCompile(`^[\w./:@%+-]+$`)

func shellWord(s string) string {
	if shellSafe.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Wrapped breaks a long command so that a shell still takes it as one.
func Wrapped(command string) string {
	const most = 95
	if len(command) <= most {
		return command
	}
	lines := []string{""}
	for i, part := range strings.Split(command, " --") {
		last := len(lines) - 1
		switch {
		case i == 0:
			lines[0] = part
		case len(lines[last])+len(part)+5 > most:
			lines = append(lines, "  --"+part)
		default:
			lines[last] += " --" + part
		}
	}
	return strings.Join(lines, " \\\n")
}

// ChangeThis marks what only a person can fill in.
const ChangeThis = "CHANGE THIS"

// draft is a file that is being written.
type draft struct{ strings.Builder }

func (d *draft) line(indent int, format string, args ...any) {
	d.WriteString(strings.Repeat(" ", indent))
	fmt.Fprintf(d, format, args...)
	d.WriteByte('\n')
}

// width is how long a line of a comment may be.
const width = 110

// say writes a comment. What machines and lists have said stays in it: it has neither line breaks nor control characters.
func (d *draft) say(indent int, format string, args ...any) {
	text := strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return ' '
		}
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, fmt.Sprintf(format, args...))
	line := "#"
	next := "#"
	if strings.HasPrefix(text, "- ") || strings.HasPrefix(text, "* ") {
		next = "#  " // below the first word of the item
	}
	for _, word := range strings.Fields(text) {
		if len(line)+len(word)+1+indent > width && line != "#" {
			d.line(indent, "%s", line)
			line = next
		}
		line += " " + word
	}
	d.line(indent, "%s", line)
}

var simple = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/-]*$`)

// quoted writes a text so that YAML takes it for one, also between braces.
func quoted(s string) string {
	var n yaml.Node
	if simple.MatchString(s) && yaml.Unmarshal([]byte(s), &n) == nil && n.Content[0].ShortTag() == "!!str" {
		return s
	}
	return strconv.Quote(s)
}

// Draft writes the configuration, in mode Observe, with a reason for each setting.
func (p Plan) Draft(names Names) string {
	var d draft
	nodes := 0
	for _, g := range p.Groups {
		nodes += len(g.Nodes)
	}
	d.say(0, "Written by nodefence init for %s. Look whether it is right, and then:", plural(nodes, "node"))
	d.line(0, "#")
	for _, command := range []string{names.Check(p), names.Install(p)} {
		for _, line := range strings.Split(Wrapped(command), "\n") {
			d.line(0, "#   %s", line)
		}
	}
	d.line(0, "#")
	d.say(0, "In mode Observe nothing is changed, in the cluster or on machines: nodefence decides, and tells what it would do. "+
		"When you trust that, write Confirm: nodes whose machines are proved off are released, so that their workloads run elsewhere. "+
		"Fence also powers off machines that hang. nodefence init --config %s says what has changed since.", names.File)
	d.left("Nobody looks after these nodes yet:", p.Missing)
	d.left("These need nobody:", p.Machineless)
	d.line(0, "apiVersion: %s", config.APIVersion)
	d.line(0, "kind: %s", config.Kind)
	d.line(0, "\nproviders:")
	for _, g := range p.Groups {
		d.provider(g, names)
	}
	d.line(0, "")
	d.explainFast(p.Groups)
	d.line(0, "groups:")
	for i, g := range p.Groups {
		if i > 0 {
			d.line(0, "")
		}
		d.group(g)
	}
	return d.String()
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// left lists what the file leaves out, as far as one can read that.
func (d *draft) left(title string, all []Left) {
	const most = 50
	if len(all) == 0 {
		return
	}
	d.line(0, "#")
	d.say(0, "%s", title)
	for i, l := range all {
		if i == most {
			d.say(0, "and %d more", len(all)-most)
			return
		}
		near := ""
		if l.Nearest != "" {
			near = "; the nearest is " + l.Nearest
		}
		d.say(0, "- %s: %s%s", l.Name, l.Why, near)
	}
}

func (d *draft) provider(g Group, names Names) {
	d.line(0, "- name: %s", g.Name)
	d.line(2, "driver: %s", g.Driver)
	switch {
	case g.Secret != "":
		d.account(g, names)
		d.line(2, "credentials:")
		d.line(4, "secret: {namespace: %s, name: %s}", quoted(names.Namespace), quoted(g.Secret))
	default:
		d.say(2, "No credentials: the pod's own identity is used. docs/providers/%s.md has the rights that it needs.", g.Driver)
	}
	switch {
	case g.Driver == "libvirt":
		d.libvirt(g)
	case g.oneEndpoint():
		d.say(2, "The certificate that you have accepted.")
		d.line(2, "tls: {fingerprint: %s}", quoted(g.Pairs[0].Machine.Fingerprint))
	}
	if g.kind.options != "" {
		if g.kind.unknown {
			d.say(2, ChangeThis+": where your cloud's Keystone is.")
		}
		d.line(2, "options: %s", g.kind.options)
	}
}

// account says how a Secret is made whose account was not given. No password stands in a command.
func (d *draft) account(g Group, names Names) {
	if _, given := names.Accounts[g.Secret]; given {
		return
	}
	if g.Secret == kubeconfigSecret {
		d.say(2, "Make this Secret first, from a kubeconfig of the cluster that runs the machines:")
		d.line(2, "#   kubectl -n %s create secret generic %s --from-file=kubeconfig=FILE", names.Namespace, g.Secret)
		return
	}
	d.say(2, "Write the account into %s.yaml first, with the keys username and password: docs/providers/%s.md says which one it takes.", g.Secret, g.Driver)
}

func (d *draft) group(g Group) {
	d.line(0, "- name: %s", g.Name)
	d.selector(g)
	d.line(2, "provider: %s", g.Name)
	d.line(2, "mode: Observe # then Confirm, then perhaps Fence")
	d.line(2, "machine:")
	switch {
	case len(g.Pairs) == 0:
		d.byID(g)
	case g.oneEndpoint(), g.pooled():
		d.line(4, "template: %s", quoted(g.Pairs[0].Machine.Address))
		d.say(4, "Each node's machine was found by its system UUID.")
		d.line(4, `system: "{{ .SystemUUID }}"`)
	default:
		d.machines(g)
	}
	d.fast(g)
}

// byID writes the address of machines that the provider ID names.
func (d *draft) byID(g Group) {
	if g.kind.unknown && g.kind.options == "" {
		d.say(4, ChangeThis+": where your machines are managed.")
	}
	d.line(4, "template: %q", g.kind.template)
	if g.kind.template != byProviderID && g.Driver != "kubevirt" {
		d.line(4, "system: %q", byProviderID)
	}
}

func (d *draft) machines(g Group) {
	d.say(4, "Each was read once, and told the identity of its node.")
	if g.Pairs[0].fingerprint() != "" {
		d.say(4, "The fingerprint is that of the certificate that you have accepted: nobody else can answer in its place.")
	}
	if g.Pairs[0].Machine.shared() {
		d.line(4, `system: "{{ .SystemUUID }}"`)
	}
	d.line(4, "nodes:")
	const most = 130
	short := !slices.ContainsFunc(g.Pairs, func(p Pair) bool { return len(p.Entry()) > most })
	for _, p := range g.Pairs {
		if short {
			d.line(6, "%s", p.Entry())
			continue
		}
		d.line(6, "%s:", quoted(p.Node.Name))
		for _, f := range p.fields() {
			d.line(8, "%s", f)
		}
	}
}

// Entry is the machine's line below machine.nodes.
func (p Pair) Entry() string {
	return quoted(p.Node.Name) + ": {" + strings.Join(p.fields(), ", ") + "}"
}

func (p Pair) fields() []string {
	var fields []string
	for _, f := range []struct{ name, value string }{
		{"address", p.Machine.Address}, {"system", cmp.Or(p.Machine.Path, p.Machine.System)}, {"serial", p.Serial}, {"fingerprint", p.fingerprint()},
	} {
		if f.value != "" {
			fields = append(fields, f.name+": "+quoted(f.value))
		}
	}
	return fields
}

// fingerprint is empty where the driver takes none.
func (p Pair) fingerprint() string {
	if p.Machine.By == "ipmi" {
		return ""
	}
	return p.Machine.certificate()
}

func (d *draft) selector(g Group) {
	s := g.selects
	switch {
	case s.label == "":
		d.line(2, "selector: {} # every node, also those that are yet to come")
		return
	case s.byName:
		d.say(2, "No label tells these nodes from the others, so they stand here by name. With a label of yours, new nodes come by themselves.")
	default:
		d.say(2, "A label that tells these nodes from the others. A new node with it belongs here, too.")
	}
	d.line(2, "selector:")
	if len(s.values) == 1 {
		d.line(4, "matchLabels: {%s: %s}", quoted(s.label), quoted(s.values[0]))
		return
	}
	d.line(4, "matchExpressions:")
	d.line(4, "- key: %s", quoted(s.label))
	d.line(6, "operator: In")
	d.line(6, "values:")
	for _, v := range s.values {
		d.line(6, "- %s", quoted(v))
	}
}
