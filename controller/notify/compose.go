package notify

import (
	"maps"
	"slices"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxDigestLines is how many notices message.Grouped names.
	maxDigestLines = 10
	// maxCriticalDigest is the size in bytes that no service cuts. Pushover's limit is the lowest.
	maxCriticalDigest = 1024
)

// outgoing is a message and the queued items that it covers. If it has no text, the items are discarded.
type outgoing struct {
	sender.Message
	items []*item
}

// compose returns the next message, or nil if there is none.
func (w *worker) compose(items []*item, to destination) *outgoing {
	switch {
	case len(items) == 0:
		return w.probe(to)
	case to.pager:
		return w.nextAlert(items)
	}
	var obsolete []*item
	now := w.s.Now()
	for i, it := range items {
		if it.silent || !it.critical && now.Sub(it.view.At) > maxAge || to.digests && superseded(it, items[i+1:]) {
			obsolete = append(obsolete, it)
		}
	}
	if len(obsolete) > 0 {
		return &outgoing{items: obsolete}
	}

	// A critical notice overtakes the others, and shares a digest only with critical notices.
	first := max(0, slices.IndexFunc(items, func(it *item) bool { return isCritical(it.view) && !it.postponed }))
	next := items[first]
	batch := slices.DeleteFunc(slices.Clone(items[first:]), func(it *item) bool { return isCritical(it.view) != isCritical(next.view) })
	if !to.digests || len(batch) <= w.ch.GroupAbove || slices.ContainsFunc(batch, func(it *item) bool { return it.alone }) {
		return w.single(next, batch[:1])
	}
	if isCritical(next.view) {
		return w.criticalDigest(batch)
	}
	return w.digest(batch)
}

// criticalDigest returns a message for as many of the first items as it can name.
func (w *worker) criticalDigest(items []*item) *outgoing {
	for n := min(len(items), maxDigestLines); n > 1; n-- {
		if m := w.digest(items[:n]); len(m.Text)+len(m.Footer) <= maxCriticalDigest {
			return m
		}
	}
	return w.single(items[0], items[:1])
}

// superseded reports whether it is a warning whose resolution is among the later items.
func superseded(it *item, later []*item) bool {
	return !it.view.Over && !it.final && it.view.Severity == fencing.Warning.String() &&
		slices.ContainsFunc(later, func(l *item) bool { return l.view.Over && !l.silent && l.subject == it.subject })
}

// nextAlert returns the most urgent message for a pager. It sends only each alert's current state,
// so a resolved warning pages nobody. A resolved critical notice still pages, because data may be
// damaged. So does a final warning. Info notices open no alert.
func (w *worker) nextAlert(items []*item) *outgoing {
	type state struct {
		newest *item
		items  []*item
		// full is set if the remaining items need a separate message.
		full bool
	}
	states := map[string]*state{}
	var order []*state
	for _, it := range items {
		s, v := states[it.alert], &it.view
		if s == nil {
			s = &state{}
			states[it.alert], order = s, append(order, s)
		}
		if s.full = s.full || v.Over && s.newest != nil && (isCritical(s.newest.view) || s.newest.final); s.full {
			continue
		}
		s.items = append(s.items, it)
		if v.Over || v.Severity != fencing.Info.String() {
			s.newest = it
		}
	}
	next := order[0]
	for _, s := range order {
		if s.newest == nil {
			return &outgoing{items: s.items}
		}
		if message.Urgency(s.newest.view) > message.Urgency(next.newest.view) {
			next = s
		}
	}
	return w.single(next.newest, next.items)
}

// single returns the message for one item, which stands for all of covered.
func (w *worker) single(it *item, covered []*item) *outgoing {
	m := w.render(it.view)
	m.Key, m.Reached, m.items = w.alertKey(it.alert), maps.Clone(it.reached), covered
	if it.short {
		m.Text = m.Headline(sender.LongHeadline)
	}
	return m
}

// digest returns one message for several items. It skips the recipients that have all of them.
func (w *worker) digest(items []*item) *outgoing {
	reached := maps.Clone(items[0].reached)
	var views []message.View
	for _, it := range items {
		views = append(views, it.view.Escaped(w.to.markup.Escape))
		maps.DeleteFunc(reached, func(to string, _ bool) bool { return !it.reached[to] })
	}
	views = message.ByUrgency(views)
	link := noticeRunbook(views[0])
	return &outgoing{sender.Message{View: views[0], Text: message.Grouped(views), Digest: len(views), Reached: reached, Runbook: link, Footer: footer(link)}, items}
}

// render applies the channel's template, or the default template if that fails.
func (w *worker) render(v message.View) *outgoing {
	v = v.Escaped(w.to.markup.Escape) // The template's own markup keeps its meaning.
	text, err := w.ch.Text(v)
	if err != nil {
		w.s.Log.Warn("the channel's template failed; sending the default message instead", zap.String("channel", w.ch.Name), zap.Error(err))
		text, _ = message.Default().Text(v) // The default template never fails.
	}
	m := sender.Message{View: v, Text: text, Key: w.alertKey(subjectOf(v)), Runbook: noticeRunbook(v)}
	if w.ch.Template == "" { // A custom template may produce a format such as JSON, which a footer would break.
		m.Footer = footer(m.Runbook)
	}
	return &outgoing{Message: m}
}
