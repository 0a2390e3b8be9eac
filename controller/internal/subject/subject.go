// Package subject names what an alert of the periodic check is about. Those names pass from one leader to the next.
package subject

import (
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// providerPrefix cannot begin the name of a node.
const providerPrefix = "provider/"

// Problem is a problem that several machines of a provider share.
type Problem struct {
	Provider string
	Reason   fencing.Reason
}

// Name returns the name of an alert: the provider and the reason if it is about a provider, and otherwise the node.
func Name(node, provider string, reason fencing.Reason) string {
	if provider == "" {
		return node
	}
	return providerPrefix + provider + "/" + string(reason)
}

// Parse returns the problem that a name stands for. ok is false if it is the name of a node.
func Parse(name string) (p Problem, ok bool) {
	rest, ok := strings.CutPrefix(name, providerPrefix)
	provider, reason, _ := strings.Cut(rest, "/")
	return Problem{provider, fencing.Reason(reason)}, ok
}

// Notice returns the notice that raises the problem's alert.
func (p Problem) Notice(text string, now time.Time) message.Notice {
	n := message.OfMachine("", "", fencing.Fenceability{Reason: p.Reason, Message: text}, now)
	n.Provider = p.Provider
	if p.Reason == fencing.ReasonNotCovered { // Only a fallback watchdog is reported for its provider.
		n.Entry.Severity = fencing.Info
	}
	return n
}

// Resolution returns the notice that resolves it.
func (p Problem) Resolution(now time.Time) message.Notice {
	n := p.Notice("", now)
	n.Over = true
	n.Entry.Severity = fencing.Info
	return n
}

// Notice returns a notice without details that raises the named alert.
func Notice(name, group string, reason fencing.Reason, now time.Time) message.Notice {
	if p, ok := Parse(name); ok {
		return p.Notice("", now)
	}
	return message.OfMachine(name, group, fencing.Fenceability{Reason: reason}, now)
}
