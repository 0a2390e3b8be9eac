package inventory

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// group is one of an Ansible inventory.
type group struct {
	hosts    map[string][]field
	vars     []field
	children []string
}

// ansible is an inventory whose groups hand their variables down.
type ansible map[string]*group

func (a ansible) group(name string) *group {
	if a[name] == nil {
		a[name] = &group{hosts: map[string][]field{}}
	}
	return a[name]
}

// list gives the hosts with their variables: their own, those of their groups, and those of all.
func (a ansible) list(name string) List {
	hosts := map[string][]field{}
	for _, g := range slices.Sorted(maps.Keys(a)) {
		for host, vars := range a[g].hosts {
			hosts[host] = append(vars[:len(vars):len(vars)], hosts[host]...)
		}
	}
	for g := range a {
		for host := range a.below(g, map[string]bool{}) {
			if g != "all" {
				hosts[host] = append(hosts[host], a[g].vars...)
			}
		}
	}
	var l List
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		fields := slices.Concat(hosts[host], a.group("all").vars)
		fields = slices.DeleteFunc(fields, func(f field) bool { // how Ansible itself logs in to the host
			return strings.HasPrefix(f.title, "ansible_")
		})
		l.host(name, host, fields)
	}
	return l
}

// below gives the hosts of a group and of those in it.
func (a ansible) below(name string, seen map[string]bool) map[string]bool {
	hosts := map[string]bool{}
	if a[name] == nil || seen[name] {
		return hosts
	}
	seen[name] = true
	for host := range a[name].hosts {
		hosts[host] = true
	}
	for _, child := range a[name].children {
		maps.Copy(hosts, a.below(child, seen))
	}
	return hosts
}

// host makes a machine of what is known of a host by its name.
func (l *List) host(name, host string, fields []field) {
	place := fmt.Sprintf("%s, %s", name, clip(host))
	for _, f := range fields {
		if r, _ := roleOf(f.title); r == isAddress && strings.Contains(f.value, "{{") {
			l.note("%s: %s is a template, which only Ansible can evaluate", place, clip(f.title))
			return
		}
	}
	if m, ok := l.machine(place, append([]field{{"inventory_hostname", host}}, fields...), false); ok {
		m.Node = host
		l.Machines = append(l.Machines, m)
	}
}

var (
	sectionLine = regexp.MustCompile(`^\[([\w.\- ]+)(?::(vars|children))?\]`)
	variable    = regexp.MustCompile(`([\w.\-]+)\s*=\s*("[^"]*"|'[^']*'|[^\s#]*)`)
)

// readINI reads an inventory in Ansible's own form.
func readINI(name string, text []byte) (List, error) {
	a := ansible{}
	section := "ungrouped"
	kind := ""
	var notes List
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == ';' {
			continue
		}
		if m := sectionLine.FindStringSubmatch(line); m != nil {
			section = m[1]
			kind = m[2]
			continue
		}
		word, rest, _ := strings.Cut(line, " ")
		switch {
		case kind == "vars":
			a.group(section).vars = append(a.group(section).vars, variables(line)...)
		case kind == "children":
			a.group(section).children = append(a.group(section).children, word)
		case strings.Contains(word, "["):
			notes.note("%s, line %d: %s is a range of hosts, which cannot share one BMC", name, i+1, clip(word))
		default:
			host := a.group(section).hosts[word]
			a.group(section).hosts[word] = append(host, variables(rest)...)
		}
	}
	l := a.list(name)
	l.Notes = append(notes.Notes, l.Notes...)
	return l, nil
}

func variables(text string) []field {
	var fields []field
	for _, m := range variable.FindAllStringSubmatch(text, -1) {
		fields = append(fields, field{m[1], strings.Trim(m[2], `"'`)})
	}
	return fields
}

// read reads a group as it stands in YAML.
func (a ansible) read(name string, body map[string]any, levels int) {
	if levels == 0 {
		return
	}
	g := a.group(name)
	hosts, _ := body["hosts"].(map[string]any)
	for host, vars := range hosts {
		own, _ := vars.(map[string]any)
		g.hosts[host] = append(g.hosts[host], flat(own)...)
	}
	vars, _ := body["vars"].(map[string]any)
	g.vars = append(g.vars, flat(vars)...)
	children, _ := body["children"].(map[string]any)
	for _, child := range slices.Sorted(maps.Keys(children)) {
		g.children = append(g.children, child)
		inner, _ := children[child].(map[string]any)
		a.read(child, inner, levels-1)
	}
}
