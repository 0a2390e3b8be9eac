package config

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// child returns the value of a key in a mapping, or nil.
func child(n *yaml.Node, name string) *yaml.Node {
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return nil
}

// isConfiguration reports whether n is meant as a configuration, even if it is incomplete.
func isConfiguration(n *yaml.Node) bool {
	version := child(n, "apiVersion")
	return version != nil && version.Value == APIVersion && child(n, "metadata") == nil ||
		child(n, "providers") != nil && child(n, "groups") != nil
}

const (
	// notEditable is the column of a node that has no text of its own in the file, because an anchor shares it or it is
	// inside a quoted or folded string.
	notEditable = 0
	// maxExpanded limits the nodes that a search copies, because aliases can multiply each other.
	maxExpanded = 1 << 20
)

// valuesSearch finds the configuration in Helm values. The values may be nested in those of a parent chart, or in an
// object such as a HelmRelease, and may be a string. All nodes have their positions in the file.
type valuesSearch struct {
	lines    []string
	problems *problems
	expanded int

	config *yaml.Node
	// values are the mapping that contains config, and the documents that Helm merges with it.
	values []*yaml.Node
}

func (s *valuesSearch) inDocuments(documents []*yaml.Node, levels int) {
	for _, root := range documents {
		if !s.in(root, levels) {
			continue
		}
		for _, other := range documents {
			if other != root {
				s.addValues(s.expand(other, false, maxDepth), nil)
			}
		}
		return
	}
}

// in searches n and everything below it. It reports whether n itself is the values.
func (s *valuesSearch) in(n *yaml.Node, levels int) bool {
	if levels == 0 || isConfiguration(n) {
		return false
	}
	if child(n, "config") != nil {
		values := s.expand(n, false, maxDepth)
		for pair := range slices.Chunk(values.Content, 2) {
			if pair[0].Value != "config" {
				continue
			}
			config := pair[1]
			// The controller reads a string as it is, so the aliases in a string are not expanded.
			if documents := s.parseString(config); len(documents) == 1 {
				config = documents[0]
			}
			if isConfiguration(config) {
				s.addValues(values, config)
				return true
			}
		}
	}
	s.inDocuments(s.parseString(n), levels-1)
	for _, inner := range n.Content {
		s.in(inner, levels-1)
	}
	return false
}

// addValues records values. It rejects a second config key, because Helm would not install the configuration that was checked.
func (s *valuesSearch) addValues(values, config *yaml.Node) {
	s.values = append(s.values, values)
	for pair := range slices.Chunk(values.Content, 2) {
		switch {
		case pair[0].Value != "config":
		case s.config == nil:
			s.config = config
		default:
			s.problems.addLine("config", pair[0].Line, "appears twice; keep one configuration in each file, under one key")
		}
	}
}

// parseString returns the YAML documents in n, if n is a string that may contain a configuration.
func (s *valuesSearch) parseString(n *yaml.Node) []*yaml.Node {
	if !strings.Contains(n.Value, "providers") || !strings.Contains(n.Value, "groups") || !strings.Contains(n.Value, ":") {
		return nil
	}
	literal := n.Style == yaml.LiteralStyle
	lineInFile := func(line int) int {
		if literal {
			return n.Line + line
		}
		return n.Line
	}
	documents, line, err := parseDocuments([]byte(n.Value))
	if err != nil && strings.Contains(n.Value, APIVersion) { // Other strings need not be YAML.
		s.problems.addLine("", lineInFile(line), "invalid YAML: %v%s", err, adviceFor(err))
	}
	inner := strings.Split(n.Value, "\n")
	var move func(nodes []*yaml.Node)
	move = func(nodes []*yaml.Node) {
		for _, m := range nodes {
			at := lineInFile(m.Line)
			if literal && n.Column != notEditable && m.Line <= len(inner) && at <= len(s.lines) {
				m.Column += len(strings.TrimSuffix(s.lines[at-1], "\r")) - len(inner[m.Line-1]) // the block's indentation
			} else {
				m.Column = notEditable
			}
			m.Line = at
			move(m.Content)
		}
	}
	move(documents)
	return documents
}

// expand returns a copy of n in which aliases and merge keys are resolved, as Helm does before the controller sees them.
func (s *valuesSearch) expand(n *yaml.Node, shared bool, levels int) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	out := *n
	out.Anchor, out.Content = "", nil
	if shared = shared || n.Anchor != ""; shared {
		out.Column = notEditable
	}
	if s.expanded += len(n.Content); levels == 0 || s.expanded > maxExpanded {
		s.problems.add("", "the Helm values have more than %d levels or %d elements, including those that aliases repeat", maxDepth, maxExpanded)
		return &out
	}
	for _, inner := range n.Content {
		out.Content = append(out.Content, s.expand(inner, shared, levels-1))
	}
	if out.Kind == yaml.MappingNode {
		out.Content = merged(out.Content)
	}
	return &out
}

// mergeable reports whether the sources are mappings that repeat no earlier key. Helm lets a merge replace an earlier key,
// but the YAML specification does not, so the result would depend on the tool that installs the values.
func mergeable(sources []*yaml.Node, earlier map[string]bool) bool {
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			return false
		}
		for pair := range slices.Chunk(source.Content, 2) {
			if earlier[pair[0].Value] {
				return false
			}
		}
	}
	return true
}

// merged returns the keys and values of a mapping, with each merge key replaced by the fields that the mapping lacks.
func merged(content []*yaml.Node) (out []*yaml.Node) {
	has := map[string]bool{}
	var inherited []*yaml.Node
	for pair := range slices.Chunk(content, 2) {
		sources := pair[1:]
		if pair[1].Kind == yaml.SequenceNode {
			sources = pair[1].Content
		}
		if pair[0].ShortTag() != "!!merge" || !mergeable(sources, has) {
			out, has[pair[0].Value] = append(out, pair...), true
			continue
		}
		for _, source := range sources {
			inherited = append(inherited, source.Content...)
		}
	}
	for pair := range slices.Chunk(inherited, 2) {
		if !has[pair[0].Value] {
			out, has[pair[0].Value] = append(out, pair...), true
		}
	}
	return out
}
