package inventory

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"
)

// deepest is how many levels of a document are looked at.
const deepest = 20

// readJSON reads what NetBox's API gives, what `ansible-inventory --list` prints, and other lists of objects.
func readJSON(name string, text []byte) (List, error) {
	var document any
	if err := json.Unmarshal(text, &document); err != nil {
		return List{}, err
	}
	return readDocument(name, document)
}

// readYAML reads an Ansible inventory, and lists of mappings.
func readYAML(name string, text []byte) (List, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return List{}, fmt.Errorf("invalid YAML: %w", err)
	}
	left := maxNodes
	return readDocument(name, asWritten(&document, deepest, &left))
}

// maxNodes bounds what aliases can make of a document.
const maxNodes = 1 << 20

// asWritten gives a document with all values as their text: the serial number 0123 is no octal number.
func asWritten(n *yaml.Node, levels int, left *int) any {
	if *left--; *left < 0 || levels < 0 {
		return nil
	}
	switch n.Kind {
	case yaml.DocumentNode:
		return asWritten(n.Content[0], levels, left)
	case yaml.AliasNode:
		return asWritten(n.Alias, levels-1, left)
	case yaml.SequenceNode:
		list := make([]any, 0, len(n.Content))
		for _, item := range n.Content {
			list = append(list, asWritten(item, levels-1, left))
		}
		return list
	case yaml.MappingNode:
		body := map[string]any{}
		for i := 0; i+1 < len(n.Content); i += 2 {
			value := asWritten(n.Content[i+1], levels-1, left)
			if merged, ok := value.(map[string]any); ok && n.Content[i].Value == "<<" {
				maps.Copy(body, merged)
				continue
			}
			body[n.Content[i].Value] = value
		}
		return body
	default:
	}
	if n.ShortTag() == "!!null" {
		return nil
	}
	return n.Value
}

func readDocument(name string, document any) (List, error) {
	if list, ok := document.([]any); ok {
		return records(name, list), nil
	}
	body, ok := document.(map[string]any)
	if !ok {
		return List{}, errors.New("is neither a list of machines nor an Ansible inventory")
	}
	if meta, ok := body["_meta"].(map[string]any); ok { // `ansible-inventory --list`
		var l List
		hosts, _ := meta["hostvars"].(map[string]any)
		for _, host := range slices.Sorted(maps.Keys(hosts)) {
			own, _ := hosts[host].(map[string]any)
			l.host(name, host, flat(own))
		}
		return l, nil
	}
	if list := longest(body, deepest); list != nil {
		l := records(name, list)
		if next, _ := body["next"].(string); next != "" {
			l.Notes = append([]string{fmt.Sprintf("%s: is only the first page of results; request all of them with ?limit=0", name)}, l.Notes...)
		}
		return l, nil
	}
	a := ansible{}
	var l List
	for _, key := range slices.Sorted(maps.Keys(body)) {
		switch value := body[key].(type) {
		case map[string]any:
			if value["hosts"] != nil || value["children"] != nil || value["vars"] != nil {
				a.read(key, value, deepest)
				continue
			}
			l.host(name, key, flat(value))
		case string: // node-1: 10.0.0.11
			l.host(name, key, []field{{"bmc", value}})
		}
	}
	groups := a.list(name)
	return List{Machines: append(l.Machines, groups.Machines...), Notes: append(l.Notes, groups.Notes...)}, nil
}

// longest finds the longest list of objects in a document.
func longest(body map[string]any, levels int) (found []any) {
	for _, key := range slices.Sorted(maps.Keys(body)) {
		var list []any
		switch value := body[key].(type) {
		case []any:
			if len(value) > 0 {
				if _, ok := value[0].(map[string]any); ok {
					list = value
				}
			}
		case map[string]any:
			if levels > 0 && value["hosts"] == nil && key != "hosts" && key != "children" && key != "vars" {
				list = longest(value, levels-1)
			}
		}
		if len(list) > len(found) {
			found = list
		}
	}
	return found
}

func records(name string, list []any) List {
	var l List
	for i, item := range list {
		body, _ := item.(map[string]any)
		fields := flat(body)
		place := fmt.Sprintf("%s, entry %d", name, i+1)
		if m, ok := l.machine(place, fields, false); ok {
			l.Machines = append(l.Machines, m)
		}
	}
	return l
}

// flat gives the fields of an object as text. What is an object itself, as most in NetBox are, stands for its address
// or its name; custom fields stand beside the others.
func flat(body map[string]any) []field {
	var fields []field
	for _, key := range slices.Sorted(maps.Keys(body)) {
		switch value := body[key].(type) {
		case string:
			fields = append(fields, field{key, value})
		case nil, []any:
		case map[string]any:
			fields = append(fields, inner(key, value)...)
		case float64: // a serial number of digits
			fields = append(fields, field{key, strconv.FormatFloat(value, 'f', -1, 64)})
		default:
			fields = append(fields, field{key, fmt.Sprint(value)})
		}
	}
	return fields
}

func inner(key string, value map[string]any) []field {
	if key == "custom_fields" || key == "bmc" {
		fields := flat(value)
		for i := range fields {
			if key == "bmc" { // bmc: {address: …}
				fields[i].title = "bmc " + fields[i].title
			}
		}
		return fields
	}
	var fields []field
	if maker, ok := value["manufacturer"].(map[string]any); ok {
		fields = append(fields, field{"manufacturer", fmt.Sprint(maker["name"])})
	}
	for _, name := range []string{"address", "model", "value", "name", "display", "label"} {
		if text, ok := value[name].(string); ok {
			return append(fields, field{key, text})
		}
	}
	return fields
}
