package picture

import (
	"slices"
	"time"
)

const (
	// longer is how many times longer than all that is shorter a time is in which nothing happens, until it is cut.
	cutFactor = 3
	// coarse is what is never cut for the sake of something finer.
	minCutScale = 30 * time.Second
)

// axis leads from times to places between 0 and 1. Where nothing happens for long it is cut: what matters of an outage of
// a night are its first minute and its last.
type axis struct {
	segments []segment
	length   time.Duration
}

// part is the time between two moments, one after the other.
type segment struct {
	from, to time.Time
	// at is how far from the beginning it is drawn, and long is how long. Both are as long as it lasted, unless it is cut.
	at, length time.Duration
	cut        bool
}

// moments are all times at which something begins, ends or happens.
func (p Picture) moments() []time.Time {
	var all []time.Time
	for _, l := range p.Lanes {
		for _, s := range l.Spans {
			all = append(all, s.From, s.To)
		}
		for _, m := range l.Marks {
			all = append(all, m.At)
		}
	}
	if !p.Now.IsZero() && len(all) > 0 {
		all = append(all, p.Now)
	}
	slices.SortFunc(all, time.Time.Compare)
	return slices.CompactFunc(all, time.Time.Equal)
}

func newAxis(moments []time.Time) axis {
	a := axis{segments: make([]segment, 0, len(moments))}
	for i := 1; i < len(moments); i++ {
		a.segments = append(a.segments, segment{from: moments[i-1], to: moments[i], length: moments[i].Sub(moments[i-1])})
	}
	byLength := make([]*segment, 0, len(a.segments))
	for i := range a.segments {
		byLength = append(byLength, &a.segments[i])
	}
	slices.SortFunc(byLength, func(a, b *segment) int { return int(min(max(a.length-b.length, -1), 1)) })
	for i, p := range byLength {
		if shorter := max(a.length, minCutScale); i > 0 && p.length/cutFactor > shorter {
			p.length = shorter / 2
			p.cut = true
		}
		a.length += p.length
	}
	for i := 1; i < len(a.segments); i++ {
		a.segments[i].at = a.segments[i-1].at + a.segments[i-1].length
	}
	return a
}

// place gives where a time is drawn. One before the beginning or after the end is drawn there.
func (a axis) place(t time.Time) float64 {
	for _, p := range a.segments {
		if t.Before(p.to) {
			within := max(0, float64(t.Sub(p.from))/float64(p.to.Sub(p.from)))
			return (float64(p.at) + within*float64(p.length)) / float64(a.length)
		}
	}
	return 1
}

// steps are the distances of times that people count in.
var steps = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
}

// round gives the times that people count in, at most so many of them in the whole, where the axis is not cut.
func (a axis) roundTicks(maxTicks int) []time.Time {
	step := 24 * time.Hour
	for _, s := range steps {
		if a.length/s < time.Duration(maxTicks) {
			step = s
			break
		}
	}
	var all []time.Time
	for _, p := range a.segments {
		for t := p.from.Truncate(step).Add(step); !p.cut && t.Before(p.to) && len(all) < maxTicks; t = t.Add(step) {
			all = append(all, t)
		}
	}
	return all
}
