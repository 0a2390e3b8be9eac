package config

import (
	"encoding"
	"encoding/json"
	"iter"
	"reflect"
	"strconv"
	"strings"

	"github.com/xhit/go-str2duration/v2"
	"go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var (
	durationType = reflect.TypeFor[metav1.Duration]()
	optionsType  = reflect.TypeFor[Options]()
	textType     = reflect.TypeFor[encoding.TextUnmarshaler]()
)

// decoder fills Go values from YAML nodes by their json tags. It rejects unknown fields, duplicate
// keys, empty values and wrong types. Unlike a library, it records the path and line of each
// problem and continues, so that one run reports them all.
type decoder struct{ *problems }

// value fills out from n. The caller has recorded the path's line.
func (d decoder) value(n *yaml.Node, path string, out reflect.Value) {
	t := out.Type()
	switch {
	case t == optionsType:
		d.options(n, path, out)
	case isNull(n):
		d.add(path, "is empty; set a value or remove the field")
	case t == durationType:
		d.duration(n, path, out)
	case reflect.PointerTo(t).Implements(textType):
		d.text(n, path, out)
	case t.Kind() == reflect.Pointer:
		v := reflect.New(t.Elem())
		d.value(n, path, v.Elem())
		out.Set(v)
	case t.Kind() == reflect.Struct:
		d.structure(n, path, out)
	case t.Kind() == reflect.Map:
		d.mapping(n, path, out)
	case t.Kind() == reflect.Slice:
		d.list(n, path, out)
	default:
		d.scalar(n, path, out)
	}
}

func (d decoder) structure(n *yaml.Node, path string, out reflect.Value) {
	lost := strings.HasSuffix(path, key("", passwordKey)) // A misplaced password must not be taken for a node's address.
	if short, ok := out.Addr().Interface().(*NodeMachine); ok && !lost && n.Kind == yaml.ScalarNode && n.ShortTag() == "!!str" {
		short.Address = n.Value // The short form, "node: address".
		return
	}
	if n.Kind != yaml.MappingNode {
		names := fieldNames(out.Type())
		d.add(path, "must be a mapping with the fields %s, but is %s%s", quoteAll(names), describe(n), missingSpaceHint(n, names))
		return
	}
	for k, v := range fields(n, path, d.problems) {
		i, ok := fieldByName(out.Type(), k.Value)
		if !ok && !plausibleName(k.Value) {
			// Without a space, `{root:secret}` is one key.
			names := fieldNames(out.Type())
			d.addLine(key(path, "…"), k.Line, "unknown field (name hidden because it may be a secret)%s%s; valid fields are %s", missingSpaceHint(k, names), indentationHint(out.Type(), v), quoteAll(names))
			continue
		}
		if !ok && strings.EqualFold(k.Value, passwordKey) {
			d.addLine(join(path, k.Value), k.Line, "is not allowed, because this file is not secret; put the password in a Secret and reference it in credentials.secret")
			continue
		}
		if !ok {
			d.addLine(join(path, k.Value), k.Line, "unknown field%s%s", indentationHint(out.Type(), v), suggestField(out.Type(), k.Value))
			continue
		}
		d.lines[join(path, k.Value)] = k.Line
		d.value(v, join(path, k.Value), out.Field(i))
	}
}

func (d decoder) mapping(n *yaml.Node, path string, out reflect.Value) {
	if n.Kind != yaml.MappingNode {
		d.add(path, "must be a mapping (each line is `name: value`, without `- ` before it), but is %s%s", describe(n), mappingSpaceHint(n))
		return
	}
	out.Set(reflect.MakeMap(out.Type()))
	for k, v := range fields(n, path, d.problems) {
		d.lines[key(path, k.Value)] = k.Line
		item := reflect.New(out.Type().Elem()).Elem()
		d.value(v, key(path, k.Value), item)
		out.SetMapIndex(reflect.ValueOf(k.Value), item)
	}
}

// maxMappings bounds a list of mappings, such as groups, whose items take much more memory than their text. It allows
// one for each of 10,000 nodes.
const maxMappings = 10_000

func (d decoder) list(n *yaml.Node, path string, out reflect.Value) {
	if n.Kind != yaml.SequenceNode {
		d.add(path, "must be a list (each item begins with `- `), but is %s", describe(n))
		return
	}
	if out.Type().Elem().Kind() == reflect.Struct && len(n.Content) > maxMappings {
		d.add(path, "has %d items, but the limit is %d", len(n.Content), maxMappings)
		return
	}
	list := reflect.MakeSlice(out.Type(), len(n.Content), len(n.Content))
	for i, item := range n.Content {
		d.lines[index(path, i)] = item.Line
		switch item := list.Index(i).Addr().Interface().(type) {
		case *Group:
			*item, _ = defaults()
		case *Channel:
			*item = defaultChannel()
		}
		d.value(item, index(path, i), list.Index(i))
	}
	out.Set(list)
}

func (d decoder) scalar(n *yaml.Node, path string, out reflect.Value) {
	tag := n.ShortTag()
	switch kind := out.Kind(); {
	case n.Kind == yaml.ScalarNode && kind == reflect.String && tag == "!!str":
		out.SetString(n.Value)
	case n.Kind == yaml.ScalarNode && kind == reflect.Bool && tag == "!!bool":
		out.SetBool(strings.EqualFold(n.Value, "true"))
	case n.Kind == yaml.ScalarNode && kind == reflect.Int && tag == "!!int":
		v, err := strconv.ParseInt(n.Value, 10, 32)
		if err != nil || len(n.Value) > 1 && n.Value[0] == '0' {
			// YAML parsers disagree on whether 010 is eight or ten.
			d.add(path, "must be a whole number in decimal digits")
			return
		}
		out.SetInt(v)
	case n.Kind == yaml.ScalarNode && kind == reflect.String:
		d.add(path, "must be a string, but is %s; put it in quotes", describe(n))
	case kind == reflect.String:
		d.add(path, "must be a string, but is %s%s", describe(n), unquotedTemplateHint(n))
	case kind == reflect.Bool:
		d.add(path, "must be true or false, but is %s", describe(n))
	case tag == "!!float":
		d.add(path, "must be a whole number")
	default:
		d.add(path, "must be a whole number, but is %s", describe(n))
	}
}

func (d decoder) duration(n *yaml.Node, path string, out reflect.Value) {
	const want = "a duration with a unit, such as 30s, 5m or 7d"
	if n.Kind != yaml.ScalarNode {
		d.add(path, "must be %s, but is %s", want, describe(n))
		return
	}
	v, err := str2duration.ParseDuration(n.Value)
	// ParseDuration accepts a bare 0, but we require a unit.
	if err != nil || n.ShortTag() != "!!str" {
		d.add(path, "is %q, but must be %s", clip(n.Value), want)
		return
	}
	out.Set(reflect.ValueOf(metav1.Duration{Duration: v}))
}

// text fills an encoding.TextUnmarshaler, such as a mode or an amount.
func (d decoder) text(n *yaml.Node, path string, out reflect.Value) {
	if n.Kind != yaml.ScalarNode {
		d.add(path, "must be a single value, but is %s", describe(n))
		return
	}
	if err := out.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(clip(n.Value))); err != nil {
		d.add(path, "%v%s", err, suggest(n.Value, modeNames))
	}
}

func (d decoder) options(n *yaml.Node, path string, out reflect.Value) {
	if n.Kind != yaml.MappingNode {
		d.add(path, "must be a mapping, but is %s", describe(n))
		return
	}
	data, err := json.Marshal(toJSON(n, path, d.problems))
	if err != nil {
		d.add(path, "cannot be converted to JSON")
		return
	}
	out.Set(reflect.ValueOf(Options(data)))
}

// fields yields the keys and values of a mapping. It reports and skips duplicate and non-string
// keys.
func fields(n *yaml.Node, path string, p *problems) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(k, v *yaml.Node) bool) {
		first := map[string]int{}
		for i := 0; i+1 < len(n.Content); i += 2 {
			k := n.Content[i]
			v := n.Content[i+1]
			if k.Kind != yaml.ScalarNode || k.ShortTag() != "!!str" {
				p.addLine(path, k.Line, "a key must be a string, but is %s", describe(k))
				continue
			}
			if line, ok := first[k.Value]; ok {
				at := join(path, k.Value)
				if !plausibleName(k.Value) {
					at = key(path, "…")
				}
				p.addLine(at, k.Line, "appears twice; the first occurrence is on line %d", line)
				continue
			}
			first[k.Value] = k.Line
			if !yield(k, v) {
				return
			}
		}
	}
}

// fieldByName returns the index of the field with that JSON name.
func fieldByName(t reflect.Type, name string) (int, bool) {
	for i := range t.NumField() {
		if fieldName(t.Field(i)) == name && name != "" {
			return i, true
		}
	}
	return 0, false
}

// plausibleName reports whether s looks like the name of a field or an option. Anything else may be
// a misplaced password, and must not appear in messages (S13).
func plausibleName(s string) bool {
	const maxLength = 24
	for _, r := range s {
		if (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && r != '_' && r != '-' {
			return false
		}
	}
	return s != "" && len(s) <= maxLength
}

// fieldName returns a field's name in the file, or "" if it has none.
func fieldName(f reflect.StructField) string {
	if !f.IsExported() {
		return ""
	}
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return strings.TrimPrefix(name, "-")
}

func fieldNames(t reflect.Type) []string {
	var names []string
	for i := range t.NumField() {
		if name := fieldName(t.Field(i)); name != "" {
			names = append(names, name)
		}
	}
	return names
}
