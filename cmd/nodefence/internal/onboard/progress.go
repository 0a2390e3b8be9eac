package onboard

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/setup"
)

// progressEvery is the shortest interval between progress lines when the output is not a terminal.
const progressEvery = 10 * time.Second

// initProgress reports how many machines init has read, and estimates the remaining time. Each account reads its
// machines one at a time and accounts run concurrently, so the slowest account determines the estimate.
type initProgress struct {
	out io.Writer
	// live is set for a terminal, where one line is redrawn.
	live  bool
	pause time.Duration

	mu             sync.Mutex
	began, printed time.Time
	total          int
	read           map[*setup.Endpoint]bool
	accounts       map[string]*accountProgress
}

// accountProgress is the share of one account.
type accountProgress struct {
	total, read int
	// end is when the account is expected to finish.
	end time.Time
}

// startProgress announces how many machines will be read. It prints nothing if there are none.
func startProgress(out io.Writer, endpoints []*setup.Endpoint, pause time.Duration, now time.Time) *initProgress {
	p := &initProgress{out: out, pause: pause, began: now, printed: now, read: map[*setup.Endpoint]bool{}, accounts: map[string]*accountProgress{}}
	_, p.live = cli.Terminal(out)
	for _, e := range endpoints {
		if e.WhyUnread != "" {
			continue
		}
		a := p.accounts[e.Account]
		if a == nil {
			a = &accountProgress{}
			p.accounts[e.Account] = a
		}
		a.end = now.Add(time.Duration(a.total) * pause)
		a.total++
		p.total++
	}
	machines := count(p.total, "1 machine", "%d machines")
	switch least := p.remaining(now); {
	case least > 0:
		cli.PrintWrapped(out, "reading %s, one at a time per account; this takes at least %s", machines, least)
	case p.total > 0:
		cli.PrintWrapped(out, "reading %s", machines)
	}
	return p
}

// remaining returns the estimated time until the slowest account finishes.
func (p *initProgress) remaining(now time.Time) (left time.Duration) {
	for _, a := range p.accounts {
		left = max(left, a.end.Sub(now))
	}
	return left.Round(time.Second)
}

// done records that an endpoint was read. It is safe for concurrent use. An endpoint with several machines is read
// twice, but counts once.
func (p *initProgress) done(e *setup.Endpoint, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.accounts[e.Account]
	if a == nil || p.read[e] {
		return
	}
	p.read[e] = true
	a.read++
	each := (now.Sub(p.began) + p.pause) / time.Duration(a.read)
	a.end = now.Add(time.Duration(a.total-a.read) * each)
	line := fmt.Sprintf("read %d of %d machines", len(p.read), p.total)
	if left := p.remaining(now); left > 0 {
		line += fmt.Sprintf(", about %s left", left)
	}
	switch {
	case p.live:
		fmt.Fprintf(p.out, "\r\x1b[K%s (last: %s)", line, cli.Printable(e.Address))
	case now.Sub(p.printed) >= progressEvery:
		p.printed = now
		fmt.Fprintln(p.out, line)
	}
}

// stop clears the progress line from a terminal.
func (p *initProgress) stop() {
	if p.live {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}
