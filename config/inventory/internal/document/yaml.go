package document

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxYAMLValues bounds one YAML document before it is parsed, because the parser needs about 400 bytes per value.
const maxYAMLValues = 500_000

// YAML returns the non-empty documents of a YAML stream, with aliases and merge keys resolved.
func YAML(text []byte) ([]Node, error) {
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		if estimateValues(document) > maxYAMLValues {
			return nil, fmt.Errorf("has a YAML document with more than %d values; export it as JSON, or split it with ---", maxYAMLValues)
		}
	}
	var documents []Node
	c := converter{anchors: map[*yaml.Node]anchor{}}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var parsed yaml.Node
		if err := decoder.Decode(&parsed); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, withoutInput(err)
		}
		n, err := c.convert(parsed.Content[0], 0)
		if err != nil {
			return nil, err
		}
		if n.Kind != Null {
			documents = append(documents, n)
		}
	}
}

// estimateValues counts the marks that introduce a value.
func estimateValues(text []byte) (n int) {
	for _, mark := range []string{": ", ":\n", "- ", "-\n", "? ", ","} {
		n += bytes.Count(text, []byte(mark))
	}
	return n
}

var errorLine = regexp.MustCompile(`^yaml: line (\d+):`)

// withoutInput keeps only the line number of a parser error. The rest can quote the input: an unquoted password that
// starts with * is reported as an unknown anchor.
func withoutInput(err error) error {
	if m := errorLine.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("invalid YAML near line %s; check the indentation, and quote values that contain special characters", m[1])
	}
	if strings.HasPrefix(err.Error(), "yaml: unknown anchor") {
		return errors.New("invalid YAML: an alias has no anchor; quote values that start with *")
	}
	return errors.New("invalid YAML; check the first line, and remove control characters")
}

type converter struct {
	anchors map[*yaml.Node]anchor
	// values counts an alias as often as it is used, which bounds every later walk of the tree.
	values int
}

type anchor struct {
	node   Node
	values int
}

func (c *converter) convert(y *yaml.Node, depth int) (Node, error) {
	start := c.values
	n := Node{}
	switch y.Kind {
	case yaml.AliasNode:
		a, complete := c.anchors[y.Alias]
		if !complete {
			return Node{}, fmt.Errorf("invalid YAML on line %d: an alias refers to a key, or to the value that contains it", y.Line)
		}
		n = a.node
		c.values += a.values
	case yaml.SequenceNode:
		n = Node{Kind: List, Items: make([]Node, len(y.Content))}
		for i, item := range y.Content {
			var err error
			if n.Items[i], err = c.convert(item, depth+1); err != nil {
				return Node{}, err
			}
		}
	case yaml.MappingNode:
		items, err := c.members(y, depth+1)
		if err != nil {
			return Node{}, err
		}
		n = Node{Kind: Map, Items: items}
	default:
		if y.ShortTag() != "!!null" {
			n = Node{Kind: Scalar, Text: y.Value}
		}
	}
	if c.values++; c.values > maxValues || depth > maxDepth {
		return Node{}, errTooLarge
	}
	n.Line = int32(y.Line)
	y.Content = nil // lets the parser's tree be collected while ours grows
	if y.Anchor != "" {
		c.anchors[y] = anchor{n, c.values - start}
	}
	return n, nil
}

// members returns a mapping's own members, then the merged ones. An own key beats a merged one wherever it is written,
// and an earlier merged mapping beats a later one (https://yaml.org/type/merge.html).
func (c *converter) members(y *yaml.Node, depth int) ([]Node, error) {
	items := make([]Node, 0, len(y.Content)/2)
	var merged []Node
	for i := 0; i+1 < len(y.Content); i += 2 {
		key := y.Content[i]
		value, err := c.convert(y.Content[i+1], depth)
		switch {
		case err != nil:
			return nil, err
		case key.ShortTag() != "!!merge":
			value.Key, value.Line = key.Value, int32(key.Line)
			items = append(items, value)
		case value.Kind == List:
			merged = append(merged, value.Items...)
		default:
			merged = append(merged, value)
		}
	}
	if merged == nil {
		return items, nil
	}
	taken := map[string]bool{}
	for _, item := range items {
		taken[item.Key] = true
	}
	for _, source := range merged {
		for _, item := range source.Items {
			if source.Kind == Map && !taken[item.Key] {
				taken[item.Key] = true
				items = append(items, item)
			}
		}
	}
	return items, nil
}
