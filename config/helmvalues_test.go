package config

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const smallValues = `config:
  apiVersion: nodefence.io/v1alpha1
  kind: Configuration
  providers:
  - &first {name: bmcs, driver: redfish, credentials: {secret: {name: bmc}}}
  - {<<: *first, name: host, tls: {}}
  groups:
  - {name: all, selector: {}, provider: bmcs, machine: {nodes: {a: 127.0.0.1}}}
`

func TestPinsAroundAnchorsAndStrings(t *testing.T) {
	fingerprint := strings.Repeat("ab", 32)
	for text, want := range map[string]string{
		smallValues: `{a: {address: "127.0.0.1", fingerprint: "` + fingerprint,
		strings.Replace(smallValues, "bmcs, machine: {nodes: {a: 127.0.0.1}}", `host, machine: {template: 127.0.0.1, system: "{{ .Name }}"}`, 1): `*first, name: host, tls: {fingerprint: "` + fingerprint,
		strings.Replace(smallValues, "nodes:", "nodes: &nodes", 1):                                                                               "line 8: cannot edit",
		"spec:\n  values: " + strconv.Quote(smallValues):                                                                                         "line 2: cannot edit",
	} {
		c, err := LoadOnWorkstation(tempFile(t, text), stubRegistry())
		noError(t, err)
		got, err := c.WithPins([]Pin{{c.Groups[0].ManagementPaths()[0], "a", fingerprint}})
		if !strings.Contains(fmt.Sprint(string(got), err), want) {
			t.Errorf("got error %v and\n%s\nwant %s", err, got, want)
		}
	}
}

func TestUnusableValues(t *testing.T) {
	nested := func(head, text string) string { return head + strings.ReplaceAll("\n"+text, "\n", "\n  ") + "\n" }
	for text, want := range map[string]string{
		smallValues + "config: {}":                                                          "line 9: config: appears twice",
		"config: {}\n" + smallValues:                                                        "line 2: config: appears twice",
		smallValues + "---\nconfig: {budget: {}}":                                           "line 10: config: appears twice",
		nested("a:", smallValues) + "---\n" + nested("b:", smallValues):                     "appears twice",
		strings.Replace(smallValues, "<<: *first, name: host", "name: host, <<: *first", 1): "merge keys",
		smallValues + "env: &loop [*loop, *loop]":                                           "aliases repeat",
		strings.Replace(smallValues, "config:", "config: |", 1):                             "anchors (&name) are not supported",
		strings.Replace(smallValues, "groups:", "group:", 1):                                `did you mean "groups"`,
		nested("values: |", smallValues+"a: b: c"):                                          "line 10: invalid YAML",
		"kind: HelmRelease\nspec: {values: {}}":                                             "no Helm values with a configuration",
	} {
		if _, err := LoadOnWorkstation(tempFile(t, text), stubRegistry()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want %q for\n%s", err, want, text)
		}
	}
}

func TestValuesProblems(t *testing.T) {
	for more, want := range map[string]string{
		"alerts: yes\nresources: {limits: {cpu: 1}}\ntolerations: null\n---\nalerts: false": "[]",
		"notifications: []":                  "line 9: notifications: is not a value of the chart; indent it under config",
		"---\nreplica: 3":                    `did you mean "replicas"`,
		"replicas: 2\nreplicas: 3":           "appears twice",
		"replicas: 0":                        "at least 1",
		"kdump: {port: 70000}":               "at most 65535",
		"image: {tag: 1.2}":                  "image.tag: has the type number",
		"podAnnotations: {a: on}":            "has the type boolean",
		"podDnsPolicy: none":                 "one of",
		"secrets: []":                        "length of at least 1",
		"extraArgs: [page]":                  "extraArgs[0]: the chart requires a match",
		"files: {config.yaml: x}":            "does not allow",
		"tolerations: [{operator: Exists}]":  "tolerations[0].key: is missing",
		"  budget: {perDomain: {label: no}}": "config.budget.perDomain.label: has the type boolean",
	} {
		c, err := LoadOnWorkstation(tempFile(t, smallValues+more), stubRegistry())
		noError(t, err)
		if got := fmt.Sprint(c.ValuesProblems()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", more, got, want)
		}
	}
}

// TestValueRuleCoversTheSchema fails if the chart's schema uses a keyword that ValuesProblems would ignore.
func TestValueRuleCoversTheSchema(t *testing.T) {
	known := []string{"schema", "comment", "description", "default"}
	for f := range reflect.TypeFor[valueRule]().Fields() {
		known = append(known, strings.ToLower(f.Name))
	}
	var walk func(rule any)
	walk = func(rule any) {
		keywords, _ := rule.(map[string]any)
		for keyword, value := range keywords {
			switch {
			case strings.HasPrefix(keyword, "x-"): // The configuration's own validation covers these.
			case keyword == "properties", keyword == "$defs":
				for _, inner := range value.(map[string]any) {
					walk(inner)
				}
			case slices.Contains(known, strings.ToLower(strings.TrimPrefix(keyword, "$"))):
				walk(value)
			default:
				t.Errorf("valueRule does not support the keyword %s", keyword)
			}
		}
	}
	var root any
	noError(t, json.Unmarshal(chartSchema, &root))
	walk(root)
}
