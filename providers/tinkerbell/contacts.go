package tinkerbell

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// A reading before a command shows only that Rufio can reach the BMC, because the identity comes from the Hardware. It can
// take two logins, as many as the Job itself, and so make the command time out. A recent reading therefore replaces it.

// maxContactAge is how long a reading counts as recent.
const maxContactAge = 30 * time.Second

// contacts records when each BMC was last read, unless that reading failed.
type contacts struct{ lastSeen }

func (c *contacts) recent(bmc kubeapi.Name, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Sub(c.at[bmc]) <= maxContactAge
}

type commandKey struct{}

// forCommand returns the context for one power command.
func forCommand(ctx context.Context) context.Context {
	return context.WithValue(ctx, commandKey{}, new(atomic.Bool))
}

// beforeCommand reports whether this is a command's first lookup. A later one decides the result, so it must query the BMC.
func beforeCommand(ctx context.Context) bool {
	lookedUp, isCommand := ctx.Value(commandKey{}).(*atomic.Bool)
	return isCommand && !lookedUp.Swap(true)
}
