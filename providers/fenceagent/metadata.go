package fenceagent

import (
	"encoding/xml"
	"slices"
	"strconv"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// metadata is what an agent says of itself
// (https://github.com/ClusterLabs/fence-agents/blob/main/lib/metadata.rng).
type metadata struct {
	XMLName    xml.Name    `xml:"resource-agent"`
	Parameters []parameter `xml:"parameters>parameter"`
	Actions    []struct {
		Name string `xml:"name,attr"`
		// Automatic is set for agents that let a node back in when it starts.
		Automatic string `xml:"automatic,attr"`
	} `xml:"actions>action"`
}

type parameter struct {
	Name       string `xml:"name,attr"`
	Required   string `xml:"required,attr"`
	Deprecated string `xml:"deprecated,attr"`
	Content    struct {
		Type    string `xml:"type,attr"`
		Default string `xml:"default,attr"`
		Options []struct {
			Value string `xml:"value,attr"`
		} `xml:"option"`
	} `xml:"content"`
}

func parseMetadata(o outcome) (*metadata, error) {
	m := &metadata{}
	if o.code != 0 {
		return nil, providers.Refusedf(fencing.Misconfigured, "the agent failed to print its metadata: exit code %d: %s", o.code, errorLine(o.stderr))
	}
	if err := xml.Unmarshal([]byte(o.stdout), m); err != nil {
		return nil, providers.Refusedf(fencing.Misconfigured, "the agent's metadata is not valid XML: %v", err)
	}
	return m, nil
}

// find gives the first of the parameters that the agent has, or nil.
func (m *metadata) find(names ...string) *parameter {
	for _, name := range names {
		for i := range m.Parameters {
			if normalize(m.Parameters[i].Name) == name {
				return &m.Parameters[i]
			}
		}
	}
	return nil
}

func (m *metadata) has(action string) bool {
	return slices.ContainsFunc(m.Actions, func(a struct {
		Name      string `xml:"name,attr"`
		Automatic string `xml:"automatic,attr"`
	}) bool {
		return a.Name == action
	})
}

// The parameters that newer and older agents have for the same.
func (m *metadata) address() *parameter  { return m.find("ip", "ipaddr") }
func (m *metadata) plug() *parameter     { return m.find("plug", "port") }
func (m *metadata) username() *parameter { return m.find("username", "login") }

// single tells whether a device of this agent has one machine, and no plugs.
func (m *metadata) single() bool { return m.find("port_as_ip") != nil || m.plug() == nil }

// confirms tells whether an Off has to be confirmed by the list of plugs. Agents that speak SNMP
// compare one number with that for on: an outlet that does not exist is off to them.
func (m *metadata) needsPlugCheck() bool { return m.find("community") != nil && m.has("list") }

// fabric tells whether the agent cuts machines off from storage or network, where they go on
// running. Such agents have no reboot, and may have to act when a node starts.
func (m *metadata) fabric() bool {
	for _, a := range m.Actions {
		if a.Name == "on" && a.Automatic == "1" {
			return true
		}
	}
	return !m.has("reboot")
}

// check compares a provider entry with what the agent says. Its errors are *optionError.
func (m *metadata) check(o options) error {
	switch {
	case !m.has("status") || !m.has("off"):
		return optionf("options.agent: %s lacks the status or off action, so it cannot prove that a machine is off", o.Agent)
	case m.fabric():
		return optionf("options.agent: %s only cuts a machine off from its storage or network and leaves it running, so it cannot prove that the machine is off", o.Agent)
	}
	for key, v := range o.Parameters {
		p := m.find(key)
		if p == nil {
			return optionf("options.parameters.%s: %s has no such parameter; `%s -o metadata` lists them", key, o.Agent, o.Agent)
		}
		if why := p.validate(string(v)); why != "" {
			return optionf("options.parameters.%s: %s", key, why)
		}
	}
	for i, key := range o.PasswordAs {
		if m.find(key) == nil {
			return optionf("options.passwordAs[%d]: %s has no such parameter; `%s -o metadata` lists them", i, o.Agent, o.Agent)
		}
	}
	for _, p := range m.Parameters {
		key := normalize(p.Name)
		if p.Required != "1" || p.Deprecated == "1" || p.Content.Default != "" || reservedParameters[key] != "" || slices.Contains(o.PasswordAs, key) {
			continue
		}
		if _, ok := o.Parameters[key]; !ok {
			return optionf("options.parameters.%s: is missing, but %s requires it", key, o.Agent)
		}
	}
	return nil
}

// refuses says why a value is not what the parameter takes: the agent would ignore it, or fail
// when it is needed.
func (p *parameter) validate(v string) string {
	switch p.Content.Type {
	case "integer", "second":
		if _, err := strconv.Atoi(v); err != nil {
			return "must be a whole number"
		}
	case "boolean":
		if !isTrue(value(v)) && !slices.Contains([]string{"0", "no", "off", "false"}, strings.ToLower(v)) {
			return "must be true or false"
		}
	case "select":
		var choices []string
		for _, c := range p.Content.Options {
			if strings.EqualFold(c.Value, v) {
				return ""
			}
			choices = append(choices, c.Value)
		}
		return "must be one of " + strings.Join(choices, ", ")
	}
	return ""
}
