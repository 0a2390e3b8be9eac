package inventory

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/ansible"
)

// readAnsible adds an entry for each host, with the variables that Ansible would give it.
func (r *fileReader) readAnsible(format string, inv *ansible.Inventory) error {
	r.format = format
	r.nameTitle = "inventory_hostname"
	if r.dir != nil {
		files, err := inv.LoadVars(r.dir)
		if err != nil {
			return err
		}
		if files > 0 {
			r.format += fmt.Sprintf(" with group_vars and host_vars (files: %d)", files)
		}
	}
	hosts, err := inv.Hosts()
	if err != nil {
		return err
	}
	for _, note := range inv.Notes {
		r.note("%s", note)
	}
	for _, invalid := range inv.Invalid {
		r.add(entry{place: r.place(invalid.Line), skipReason: invalid.Reason})
	}
	// A group can have hundreds of variables and thousands of hosts, so each source is filtered only once.
	relevant := map[*ansible.Vars][]variable{}
	for _, h := range hosts {
		if r.overLimit() {
			break
		}
		e := entry{place: r.place(h.Line)}
		for _, group := range h.Groups {
			e.mark = max(e.mark, markOfTitle(group))
		}
		e.set(r.schemaKey(roleNode, "inventory_hostname"), h.Name)
		e.set(r.key("inventory_hostname"), h.Name) // for --column address=inventory_hostname
		for _, source := range slices.Backward(h.Sources) {
			if _, done := relevant[source]; !done {
				relevant[source] = r.relevantVariables(source)
			}
			for _, v := range relevant[source] {
				if _, winner := h.Lookup(v.name); winner != source {
					r.fieldCount++ // overridden variables also cost time
					continue
				}
				for _, f := range v.fields {
					e.set(f.column, render(f.value, h, 0))
				}
			}
		}
		if slices.ContainsFunc(e.fields, func(f field) bool { return f.role == roleAddress && strings.HasPrefix(f.value, "$ANSIBLE_VAULT") }) {
			e.noAddressReason = "has an address that is encrypted with Ansible Vault"
		}
		r.add(e)
	}
	return nil
}

// variable is an Ansible variable with the fields that it supplies.
type variable struct {
	name   string
	fields []field
}

func (r *fileReader) relevantVariables(source *ansible.Vars) (variables []variable) {
	for _, name := range slices.Sorted(maps.Keys(source.ByName)) {
		var e entry
		source.ByName[name].Scalars(name, func(path, text string) { e.set(r.key(path), text) })
		r.addLists(&e, name, source.ByName[name])
		if len(e.fields) > 0 {
			variables = append(variables, variable{name, e.fields})
		}
	}
	return variables
}

var reference = regexp.MustCompile(`\{\{\s*([A-Za-z_][\w.]*)\s*\}\}`)

// render replaces plain references to variables, as in "{{ inventory_hostname }}-ilo". It leaves filters, expressions and
// references to secrets as they are, which makes the value unusable.
func render(value string, h ansible.Host, depth int) string {
	const maxDepth, maxReferences, maxLength = 3, 4, 512
	if n := strings.Count(value, "{{"); n == 0 || n > maxReferences || depth > maxDepth || len(value) > maxLength {
		return value
	}
	return reference.ReplaceAllStringFunc(value, func(written string) string {
		path := reference.FindStringSubmatch(written)[1]
		name, member, nested := strings.Cut(path, ".")
		n, _ := h.Lookup(name)
		if nested {
			n = n.Get(member)
		}
		switch short, _, _ := strings.Cut(h.Name, "."); {
		case path == "inventory_hostname":
			return h.Name
		case path == "inventory_hostname_short":
			return short
		case n.Text == "" || len(n.Text) > maxLength || classifyPath(path).role == roleSecret:
			return written
		}
		return render(n.Text, h, depth+1)
	})
}
