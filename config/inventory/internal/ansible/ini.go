package ansible

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

var (
	sectionLine  = regexp.MustCompile(`^\[([^:\]\s]+)(?::(\w+))?\]\s*(?:#.*)?$`)
	hostWithVars = regexp.MustCompile(`^[\w.:\[\]-]+\s+[\w.-]+=`)
	hostAlone    = regexp.MustCompile(`^[\w.:\[\]-]+\s*(?:#.*)?$`)
	stringValue  = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)'|(\d+))\s*(?:#.*)?$`)
)

// IsINI reports whether text has the structure of an INI inventory: a section or a host with variables, preceded by
// nothing but host names.
func IsINI(text string) bool {
	for line := range strings.Lines(text) {
		switch line = strings.TrimSpace(line); {
		case isComment(line):
		case sectionLine.MatchString(line) && !strings.Contains(line, "]:"), hostWithVars.MatchString(line) && !strings.Contains(line, ": "):
			return true
		case !hostAlone.MatchString(line) || strings.HasSuffix(line, ":") || line == "---":
			return false
		}
	}
	return false
}

func isComment(line string) bool { return line == "" || line[0] == '#' || line[0] == ';' }

// ParseINI reads an inventory in INI format. Unlike Ansible, it continues after an invalid host line.
func ParseINI(text string) (*Inventory, error) {
	inv := newInventory()
	g, kind := inv.group("ungrouped"), ""
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		if isComment(line) {
			continue
		}
		section := sectionLine.FindStringSubmatch(line)
		var err error
		switch {
		case section != nil:
			g, kind = inv.group(section[1]), section[2]
			if kind != "" && kind != "hosts" && kind != "vars" && kind != "children" {
				err = errors.New("a section must be [GROUP], [GROUP:vars] or [GROUP:children]")
			}
		case line[0] == '[' && line[len(line)-1] == ']':
			err = errors.New("a section name must not contain spaces")
		case kind == "vars":
			key, value, ok := strings.Cut(line, "=")
			if !ok {
				err = errors.New("expected key=value")
			}
			g.set(variable(strings.TrimSpace(key), strings.TrimSpace(value)))
		case kind == "children":
			child := inv.group(strings.Fields(line)[0])
			child.parents = append(child.parents, g)
		default:
			err = inv.hostLine(g, line, number)
		}
		if err == nil && (len(inv.groups) > maxHosts || len(inv.Invalid) > maxHosts) {
			err = errTooLarge
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return inv, nil
}

func (inv *Inventory) hostLine(g *group, line string, number int) error {
	words, closed := shellWords(line)
	if !closed {
		inv.Invalid = append(inv.Invalid, Invalid{number, "has an unclosed quote"})
		return nil
	}
	variables := make([]document.Node, 0, len(words))
	for _, word := range words[1:] {
		key, value, ok := strings.Cut(word, "=")
		if !ok {
			inv.Invalid = append(inv.Invalid, Invalid{number, "has a word that is not key=value; quote values that contain spaces"})
			return nil
		}
		variables = append(variables, variable(key, value))
	}
	return inv.addHosts(g, words[0], number, variables)
}

// variable interprets a value as Ansible does, as a Python literal if it is one.
func variable(key, value string) document.Node {
	n := document.Node{Kind: document.Scalar, Text: value}
	if m := stringValue.FindStringSubmatch(value); m != nil {
		n.Text = m[1] + m[2] + m[3]
	} else if strings.HasPrefix(value, "{") && !strings.HasPrefix(value, "{{") {
		// A Python dictionary of strings and numbers is also a YAML flow mapping.
		if parsed, err := document.YAML([]byte(value)); err == nil && len(parsed) == 1 {
			n = parsed[0]
		}
	}
	n.Key = key
	return n
}

// shellWords splits a line as Python's shlex.split does with comments=True, where an unquoted # starts a comment even
// within a word. closed is false if a quote or an escape is left open.
func shellWords(line string) (words []string, closed bool) {
	var word []byte
	var quote byte
	inWord := false
	for i := 0; i < len(line) && (quote != 0 || line[i] != '#'); i++ {
		switch c := line[i]; {
		case c == '\\' && quote != '\'':
			if i++; i == len(line) {
				return nil, false
			}
			if quote == '"' && line[i] != '"' && line[i] != '\\' {
				word = append(word, c)
			}
			word, inWord = append(word, line[i]), true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, inWord = c, true
		case quote == 0 && (c == ' ' || c == '\t'):
			if inWord {
				words = append(words, string(word))
			}
			word, inWord = word[:0], false
		default:
			word, inWord = append(word, c), true
		}
	}
	if inWord {
		words = append(words, string(word))
	}
	return words, quote == 0
}
