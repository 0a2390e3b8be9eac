package config

import (
	"cmp"
	_ "embed" // for chartSchema
	"encoding/json"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

//go:embed chart/values.schema.json
var chartSchema []byte

// ValuesProblems returns the duplicate keys in the Helm values around the configuration, and what this version's chart
// would reject in them. It returns nil for a plain configuration.
func (c *Configuration) ValuesProblems() []Problem {
	p := newProblems()
	_, values := parseDocument(*c.source, c.env.workstation, p)
	var root valueRule
	if err := json.Unmarshal(chartSchema, &root); err != nil {
		p.add("", "cannot read the chart's schema: %v", err)
	}
	for _, n := range values {
		valuesCheck{root.Defs, p}.value(&root, n, "")
	}
	return p.found
}

// valueRule is the part of JSON Schema that the chart uses. Unlike a general validator, valuesCheck reports lines, and
// quotes no value (S13).
type valueRule struct {
	Ref  string                `json:"$ref"`
	Defs map[string]*valueRule `json:"$defs"`

	Type                                       typeNames
	Properties                                 map[string]*valueRule
	AdditionalProperties, PropertyNames, Items *valueRule
	Not, If, Then                              *valueRule
	Required, Enum                             []string
	Const                                      *string
	Pattern                                    *regexp.Regexp
	MinItems, MinLength                        int
	Minimum, Maximum                           *float64

	// forbidden is the schema false.
	forbidden bool
}

func (r *valueRule) UnmarshalJSON(data []byte) error {
	type plain valueRule
	if r.forbidden = string(data) == "false"; r.forbidden {
		return nil
	}
	return json.Unmarshal(data, (*plain)(r))
}

// typeNames is one name of a JSON type, or a list of them.
type typeNames []string

func (t *typeNames) UnmarshalJSON(data []byte) error {
	return json.Unmarshal([]byte("["+strings.Trim(string(data), "[]")+"]"), (*[]string)(t))
}

// oldBoolean matches the words that are booleans in YAML 1.1, which Helm reads.
var oldBoolean = regexp.MustCompile(`^([yYnN]|[yY]es|YES|[nN]o|NO|[oO]n|ON|[oO]ff|OFF)$`)

// helmType returns the JSON type that Helm gives a node, and its value if it is a number.
func helmType(n *yaml.Node) (name string, number float64) {
	switch {
	case n.Kind == yaml.MappingNode:
		return "object", 0
	case n.Kind == yaml.SequenceNode:
		return "array", 0
	case n.ShortTag() == "!!bool", n.Style == 0 && oldBoolean.MatchString(n.Value):
		return "boolean", 0
	case n.Decode(&number) != nil:
		return "string", 0
	case number == math.Trunc(number):
		return "integer", number
	}
	return "number", number
}

type valuesCheck struct {
	defs     map[string]*valueRule
	problems *problems
}

func (v valuesCheck) accepts(r *valueRule, n *yaml.Node) bool {
	v.problems = newProblems()
	v.value(r, n, "")
	return len(v.problems.found) == 0
}

func (v valuesCheck) value(r *valueRule, n *yaml.Node, path string) {
	if r == nil || isNull(n) { // Helm uses null to remove a default.
		return
	}
	r = cmp.Or(v.defs[strings.TrimPrefix(r.Ref, "#/$defs/")], r)
	reject := func(format string, args ...any) { v.problems.addLine(path, n.Line, format, args...) }
	kind, number := helmType(n)
	numeric := kind == "integer" || kind == "number"
	switch {
	case r.Type != nil && !slices.Contains(r.Type, kind) && (!numeric || !slices.Contains(r.Type, "number")):
		reject("has the type %s in Helm, but the chart requires %s", kind, strings.Join(r.Type, " or "))
	case r.Enum != nil && !slices.Contains(r.Enum, n.Value):
		reject("the chart requires one of %s", quoteAll(r.Enum))
	case r.Const != nil && n.Value != *r.Const, r.Not != nil && v.accepts(r.Not, n):
		reject("the chart does not allow this value")
	case kind == "string" && r.Pattern != nil && !r.Pattern.MatchString(n.Value):
		reject("the chart requires a match for %s", r.Pattern)
	case kind == "string" && len(n.Value) < r.MinLength, kind == "array" && len(n.Content) < r.MinItems:
		reject("the chart requires a length of at least %d", max(r.MinLength, r.MinItems))
	case numeric && r.Minimum != nil && number < *r.Minimum:
		reject("the chart requires at least %v", *r.Minimum)
	case numeric && r.Maximum != nil && number > *r.Maximum:
		reject("the chart allows at most %v", *r.Maximum)
	case r.If != nil && v.accepts(r.If, n):
		v.value(r.Then, n, path)
	case kind == "array":
		for i, item := range n.Content {
			v.value(r.Items, item, index(path, i))
		}
	case kind == "object":
		v.object(r, n, path)
	}
}

func (v valuesCheck) object(r *valueRule, n *yaml.Node, path string) {
	for _, name := range r.Required {
		if child(n, name) == nil {
			v.problems.addLine(join(path, name), n.Line, "is missing, but the chart requires it")
		}
	}
	for k, value := range fields(n, path, v.problems) {
		at := join(path, k.Value)
		rule := cmp.Or(r.Properties[k.Value], r.AdditionalProperties)
		if rule == nil || !rule.forbidden {
			v.value(r.PropertyNames, k, at)
			v.value(rule, value, at)
			continue
		}
		hint := suggest(k.Value, slices.Sorted(maps.Keys(r.Properties)))
		if _, ok := fieldByName(reflect.TypeFor[Configuration](), k.Value); ok && path == "" {
			hint = "; indent it under config"
		}
		if !plausibleName(k.Value) {
			at = key(path, "…")
		}
		v.problems.addLine(at, k.Line, "is not a value of the chart%s", hint)
	}
}
