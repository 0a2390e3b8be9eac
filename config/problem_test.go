package config

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Libraries quote whole values in their errors. This test pastes a long text in place of each key and value.
func TestProblemsStayShort(t *testing.T) {
	text, err := os.ReadFile("../test/promises/testdata/configs/every-key.yaml")
	noError(t, err)
	root, _, err := parseYAML(text)
	noError(t, err)
	var paste func(n *yaml.Node)
	paste = func(n *yaml.Node) {
		for _, inner := range n.Content {
			paste(inner)
		}
		if n.Kind != yaml.ScalarNode {
			return
		}
		original := *n
		for _, part := range []string{"xyz", "é\n"} {
			n.SetString(strings.Repeat(part, 1000))
			changed, err := yaml.Marshal(root)
			noError(t, err)
			if _, err := Parse(changed, stubRegistry()); err != nil {
				checkProblems(t, string(changed), err)
			}
		}
		*n = original
	}
	paste(root)
}

func TestLongProblemKeepsItsCause(t *testing.T) {
	_, err := Parse([]byte(strings.Replace(good, "role: worker", "role: "+strings.Repeat("x", 5000), 1)), stubRegistry())
	if err == nil || !strings.Contains(err.Error(), "no more than 63") {
		t.Errorf("got the error %v, want one that states the limit", err)
	}
}
