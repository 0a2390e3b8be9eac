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

// playTime bounds a reading: what is played answers at once, or not at all.
const replayTimeout = 8 * time.Second

// endpoint plays a capture on the loopback address.
type endpoint interface {
	// machine is how to get there.
	machine() providers.Machine
	// asked are the questions until now.
	asked() []string
	io.Closer
}

// Played is what a driver made of a capture.
type Played struct {
	Reading  fencing.Reading
	Match    fencing.IdentityMatch
	MatchWhy string
	// Asked are the questions of the readings and, after them, of the power-off.
	Asked []string
	// PowerOff is what the power-off came to, where there was one.
	PowerOff error
}

// Play has a driver read the capture as if it were the machine, and power it off where the capture
// says what that must ask.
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
		_ = closer.Close() // so that its log-outs are among the questions
	}
	p.Asked = e.asked()
	return p, nil
}

// players are by driver. What others ask is neither written down nor played.
var replayServers = map[string]func(*Capture) (endpoint, error){"redfish": serveHTTP, "bmc": serveHTTP, "ipmi": serveIPMI}

// Drivers are those whose machines can be captured.
func Drivers() []string { return slices.Sorted(maps.Keys(replayServers)) }

func open(c *Capture) (endpoint, error) {
	player := replayServers[c.Driver]
	if player == nil {
		return nil, fmt.Errorf("captures of the %s driver cannot be replayed; supported drivers: %s", c.Driver, strings.Join(Drivers(), ", "))
	}
	return player(c)
}

// Wrong tells what is not as it has to be; nothing when all is right.
func (r Right) Wrong(p Played) (wrong []string) {
	add := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	got := p.Reading
	if got.Power != r.Power {
		add("the power state is %v, expected %v", got.Power, r.Power)
	}
	if p.Match != r.Identity {
		add("the identity is %v, expected %v", p.Match, r.Identity)
	}
	if got.Failure.Kind != r.Failure {
		add("the failure is %v, expected %v: %s", got.Failure.Kind, r.Failure, got.Failure.Message)
	}
	if (got.Hints.Conflict != "") != r.Conflict {
		add("the conflict is %q", got.Hints.Conflict)
	}
	if !strings.Contains(got.Failure.Message+got.Hints.Conflict, r.Says) {
		add("the message does not contain %s: %s", r.Says, got.Failure.Message+got.Hints.Conflict)
	}
	if r.Command != "" && (p.PowerOff != nil || !slices.Contains(p.Asked, r.Command)) {
		add("the power-off did not send %s: %v", r.Command, p.PowerOff)
	}
	return wrong
}
