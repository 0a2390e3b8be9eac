package capture

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// replayTimeout limits a replayed reading. A replay responds immediately or never.
const replayTimeout = 8 * time.Second

// endpoint replays a capture on the loopback address.
type endpoint interface {
	// machine returns the endpoint's address and credentials.
	machine() providers.Machine
	// asked returns the requests received so far.
	asked() []string
	io.Closer
}

// Played is the result of a replay.
type Played struct {
	Reading  fencing.Reading
	Match    fencing.IdentityMatch
	MatchWhy string
	// Asked lists the requests of the reading, followed by those of the power-off.
	Asked []string
	// PowerOff is the power-off's error, if any.
	PowerOff error
}

// Play replays c to its driver for one reading. If c names a command, it also calls PowerOff.
func Play(ctx context.Context, c *Capture, drivers providers.Registry) (p Played, err error) {
	factory := drivers[c.Driver]
	if factory == nil {
		return p, fmt.Errorf("unknown driver %q", c.Driver)
	}
	e, err := open(c)
	if err != nil {
		return p, err
	}
	defer func() { _ = e.Close() }()
	d, err := factory(providers.Settings{Name: "capture", Options: c.Options, Now: time.Now})
	if err != nil {
		return p, fmt.Errorf("the driver %s: %w", c.Driver, err)
	}
	m := e.machine()
	m.Node = "capture"
	m.System = c.System
	if c.Expected != nil {
		m.Expected.UUID = c.Expected.UUID
		m.Expected.Serial = c.Expected.Serial
	}
	ctx, cancel := context.WithTimeout(ctx, replayTimeout)
	defer cancel()
	p.Reading = d.Read(ctx, m)
	p.Match, p.MatchWhy = m.Expected.Match(p.Reading.Identity)
	if c.Right != nil && c.Right.Command != "" {
		p.PowerOff = d.PowerOff(ctx, m)
	}
	if closer, ok := d.(io.Closer); ok {
		_ = closer.Close() // so that Asked includes the logout
	}
	p.Asked = e.asked()
	return p, nil
}

// replayServers maps a driver to its replay server. Other drivers cannot be captured.
var replayServers = map[string]func(*Capture) (endpoint, error){"redfish": serveHTTP, "bmc": serveHTTP, "ipmi": serveIPMI}

// Drivers returns the names of the drivers that support captures.
func Drivers() []string { return slices.Sorted(maps.Keys(replayServers)) }

func open(c *Capture) (endpoint, error) {
	player := replayServers[c.Driver]
	if player == nil {
		return nil, fmt.Errorf("captures of the %s driver cannot be replayed; supported drivers: %s", c.Driver, strings.Join(Drivers(), ", "))
	}
	return player(c)
}

// Diff returns the differences between p and the correct result.
func (w Want) Diff(p Played) (wrong []string) {
	add := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	got := p.Reading
	if got.Power != w.Power {
		add("the power state is %v, expected %v", got.Power, w.Power)
	}
	if p.Match != w.Identity {
		add("the identity is %v, expected %v", p.Match, w.Identity)
	}
	if got.Failure.Kind != w.Failure {
		add("the failure is %v, expected %v: %s", got.Failure.Kind, w.Failure, got.Failure.Message)
	}
	if (got.Hints.Conflict != "") != w.Conflict {
		add("the conflict is %q", got.Hints.Conflict)
	}
	if !strings.Contains(got.Failure.Message+got.Hints.Conflict, w.Says) {
		add("the message does not contain %s: %s", w.Says, got.Failure.Message+got.Hints.Conflict)
	}
	if w.Command != "" && (p.PowerOff != nil || !slices.Contains(p.Asked, w.Command)) {
		add("the power-off did not send %s: %v", w.Command, p.PowerOff)
	}
	return wrong
}
