package page

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// remedy is a reason's remedy, with its command separated for copying.
type remedy struct {
	// Before and After surround the command. Without a command, Before is the whole text.
	Before, Command, After string
}

// command matches a remedy's last command. The text before it offers alternatives.
var command = regexp.MustCompile(`^(.*): ((?:nodefence|kubectl) .+?)(?:([;,.] .*)|\.)?$`)

// remedyOf returns the remedy that a case has stored, or else the reason's. It offers no command for an unknown reason.
func remedyOf(why, node, stored string) remedy {
	words := fencing.Reason(why).Remedy(node)
	if words == "" {
		return remedy{Before: stored}
	}
	if strings.HasPrefix(stored, fencing.Reason(why).FirstStep(node)) { // Otherwise another version worded it.
		words = stored
	}
	instructions, advice, _ := strings.Cut(words, "\n")
	found := command.FindStringSubmatch(instructions)
	if found == nil || strings.HasPrefix(found[3], ", kubectl ") { // a list of commands cannot be copied as one
		return remedy{Before: words}
	}
	return remedy{Before: found[1] + ":", Command: found[2], After: strings.TrimSpace(sentence(strings.TrimLeft(found[3], ";,. ")) + " " + advice)}
}

// sentence capitalises s.
func sentence(s string) string {
	if s == "" {
		return ""
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// remedyFor returns a reason's remedy with the case's node and provider filled in.
func remedyFor(fc *v1alpha1.FencingCase, why string) remedy {
	s := &fc.Status
	stored := ""
	if s.Hold != nil && s.Hold.Why() == why {
		stored = s.Hold.Remedy
	}
	r := remedyOf(why, fc.Spec.NodeName, stored)
	provider := ""
	if len(s.Witnesses) == 1 {
		provider = s.Witnesses[0].Provider
	}
	if s.Verdict != nil {
		provider = cmp.Or(s.Verdict.Provider, provider)
	}
	r.Command = strings.Replace(r.Command, "PROVIDER", cmp.Or(provider, "PROVIDER"), 1)
	return r
}
