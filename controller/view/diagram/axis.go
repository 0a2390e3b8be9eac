package diagram

import (
	"cmp"
	"slices"
	"time"
)

const (
	// cutFactor is how many times an idle segment must exceed the sum of all shorter ones to be
	// cut.
	cutFactor = 3
	// minCutScale is the floor of that sum, so that short idle segments are never cut.
	minCutScale = 30 * time.Second
)

// axis maps times to positions from 0 to 1. It compresses long idle segments, because the first and
// last minutes of a long outage matter most.
type axis struct {
	segments []segment
	length   time.Duration
}

// segment is the interval between two consecutive moments.
type segment struct {
	from, to time.Time
	// at and length are the drawn offset and length. A cut segment is drawn shorter than it lasted.
	at, length time.Duration
	cut        bool
}

// moments returns the sorted, distinct times in the diagram.
func (dia Diagram) moments() []time.Time {
	var all []time.Time
	for _, l := range dia.Lanes {
		for _, s := range l.Spans {
			all = append(all, s.From, s.To)
		}
		for _, m := range l.Marks {
			all = append(all, m.At)
		}
	}
	if !dia.Now.IsZero() && len(all) > 0 {
		all = append(all, dia.Now)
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
	slices.SortFunc(byLength, func(a, b *segment) int { return cmp.Compare(a.length, b.length) })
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

// place returns the position of a time, clamped to the axis.
func (a axis) place(t time.Time) float64 {
	for _, p := range a.segments {
		if t.Before(p.to) {
			within := max(0, float64(t.Sub(p.from))/float64(p.to.Sub(p.from)))
			return (float64(p.at) + within*float64(p.length)) / float64(a.length)
		}
	}
	return 1
}

// steps lists the possible intervals between ticks.
var steps = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour,
}

// roundTicks returns up to maxTicks round times in the uncut segments.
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
