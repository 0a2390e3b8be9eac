// Package coverage counts the machines that a watchdog covers.
package coverage

import (
	"fmt"
	"strings"

	"github.com/nodefence/nodefence/fencing/message"
)

// Missing begins the status of a watchdog that could not prove a failure. It is part of the stored format, so it must not change.
const Missing = "not covered: "

// Count counts the machines that have a watchdog provider, and those that it covers.
type Count struct{ Covered, Total int }

// Add counts a FencingMachine's watchdog status, which is empty without such a provider.
func (c *Count) Add(status string) {
	if status == "" {
		return
	}
	c.Total++
	if !strings.HasPrefix(status, Missing) {
		c.Covered++
	}
}

// String returns the count as a sentence, or "" if no machine has a watchdog provider.
func (c Count) String() string {
	if c.Total == 0 {
		return ""
	}
	return fmt.Sprintf("The watchdog covers %d of %s.", c.Covered, message.Plural(c.Total, "machine"))
}

// Summary is String, followed by the consequence of missing coverage.
func (c Count) Summary() string {
	if c.Covered == c.Total {
		return c.String()
	}
	return c.String() + " Without coverage, a failover with a dead BMC, as after a pulled plug, needs an operator. For the causes, run: nodefence watchdog status"
}
