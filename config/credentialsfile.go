package config

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// parseCredentials reads a YAML file with the two keys. Its messages hold
// nothing of the file, not even keys or the parser's own words: in a file that
// is not understood, anything may be the password.
func parseCredentials(data []byte) (map[string][]byte, error) {
	root, line, err := parseYAML(data)
	if err != nil {
		line, why := diagnoseCredentials(data, line)
		return nil, fmt.Errorf("line %d: invalid YAML; expected the keys %s and %s%s", line, usernameKey, passwordKey, why)
	}
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: must be a mapping with the keys %s and %s%s", root.Line, usernameKey, passwordKey, missingSpaceHint(root, []string{usernameKey, passwordKey}))
	}
	values := map[string][]byte{}
	for i := 0; i+1 < len(root.Content); i += 2 {
		k := root.Content[i]
		v := root.Content[i+1]
		switch _, twice := values[k.Value]; {
		case k.Value != usernameKey && k.Value != passwordKey:
			return nil, fmt.Errorf("line %d: unknown key; valid keys are %s and %s", k.Line, usernameKey, passwordKey)
		case twice:
			return nil, fmt.Errorf("line %d: the key %s appears twice", k.Line, k.Value)
		case v.Kind != yaml.ScalarNode || v.Style&yaml.TaggedStyle != 0 || v.Anchor != "" || isNull(v):
			return nil, fmt.Errorf("line %d: the value of %s must be a string; put it in quotes", k.Line, k.Value)
		case cutByComment(k, v):
			return nil, fmt.Errorf("line %d: the value of %s is cut off at a #, because a space followed by # starts a YAML comment; "+
				"put the value in single quotes, or add a space after the # if it is a comment", k.Line, k.Value)
		}
		// The text as written: a password of digits need not be quoted, and 0123
		// stays 0123.
		values[k.Value] = []byte(v.Value)
		if k.Value == passwordKey && commentAfter(k, v) != "" {
			values[warningKey] = fmt.Appendf(nil, "line %d: the password may be cut off at a #, because a space followed by # starts a YAML comment; "+
				"put the whole password in single quotes", k.Line)
		}
	}
	return values, nil
}

// cutByComment tells whether a value without quotes may have lost its end: people put a blank after the # of a
// comment, and few passwords have one there.
func cutByComment(k, v *yaml.Node) bool {
	text := strings.TrimLeft(commentAfter(k, v), "#")
	return text != "" && text[0] != ' ' && text[0] != '\t'
}

// commentAfter gives the comment that ends a value without quotes, which may have been meant as its rest.
func commentAfter(k, v *yaml.Node) string {
	if v.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		return ""
	}
	return cmp.Or(v.LineComment, k.LineComment)
}

// credentialLine is a line with one of the keys; what follows the colon is the value as somebody typed it.
var credentialLine = regexp.MustCompile(`^(?:` + usernameKey + `|` + passwordKey + `):[ \t]+(\S.*)$`)

// misread says which value was probably meant as text that YAML takes for something else, and why, without repeating
// any of it. Otherwise the line is that of the parser.
func diagnoseCredentials(data []byte, parserLine int) (line int, why string) {
	for text := range bytes.Lines(data) {
		line++
		m := credentialLine.FindSubmatch(bytes.TrimRight(text, "\r\n \t"))
		if m == nil {
			continue
		}
		value := string(m[1])
		switch {
		case strings.ContainsRune("@`%!&*[]{}|>,#", rune(value[0])):
			return line, "; a value that begins with one of @ ` % ! & * [ ] { } | > , # must be in single quotes"
		case value[0] == '"' && strings.Contains(value, `\`):
			return line, `; a \ starts an escape sequence inside double quotes, so use single quotes`
		case value[0] == '\'' && strings.Contains(strings.Trim(value, "'"), "'"):
			return line, "; inside single quotes, write a ' twice"
		case value[0] == '\'' || value[0] == '"':
			continue
		case strings.HasPrefix(value, "- "), strings.HasPrefix(value, "? "):
			return line, "; a value that begins with - or ? and a space must be in single quotes"
		case strings.Contains(value, ": "), strings.HasSuffix(value, ":"):
			return line, "; a value that contains a colon and a space, or ends with a colon, must be in single quotes"
		}
	}
	return parserLine, ""
}
