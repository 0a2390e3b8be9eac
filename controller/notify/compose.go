package notify

import (
	"slices"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// outgoing is a message, and the numbers of the queued items that it covers.
type outgoing struct {
	sender.Message
	numbers []int
}

// compose returns the next message: one notice, or a digest. A message without text covers items
// that are to be discarded.
func (w *worker) compose(items []item, to destination) *outgoing {
	switch {
	case len(items) == 0:
		return w.probe(to)
	case to.pager:
		return w.nextAlert(items)
	}
	var views []message.View
	var numbers, obsolete []int
	alone := false
	now := w.s.Now()
	for i := range items {
		if items[i].silent || now.Sub(items[i].view.At) > maxAge || to.digests && superseded(items[i:]) {
			obsolete = append(obsolete, items[i].number)
			continue
		}
		views = append(views, items[i].view)
		numbers = append(numbers, items[i].number)
		alone = alone || items[i].alone
	}
	switch {
	case len(obsolete) > 0:
		return &outgoing{numbers: obsolete}
	case to.digests && len(views) > w.ch.GroupAbove && !alone:
		views = message.ByUrgency(views)
		return &outgoing{sender.Message{View: views[0], Text: message.Grouped(views), Digest: len(views)}, numbers}
	}
	return w.render(views[0], numbers[:1])
}

// superseded reports whether the first item is a warning whose resolution is already queued.
func superseded(items []item) bool {
	v := items[0].view
	if v.Over || v.Severity != fencing.Warning.String() {
		return false
	}
	return slices.ContainsFunc(items[1:], func(i item) bool { return i.view.Over && !i.silent && alertKey(i.view) == alertKey(v) })
}

func critical(v message.View) bool { return v.Severity == fencing.Critical.String() && !v.Over }

// render applies the channel's template, or the default template if that fails.
func (w *worker) render(v message.View, numbers []int) *outgoing {
	text, err := w.ch.Text(v)
	if err != nil {
		w.s.Log.Warn("the channel's template failed; sending the default message instead", zap.String("channel", w.ch.Name), zap.Error(err))
		text, _ = message.Default().Text(v) // The default template never fails.
	}
	return &outgoing{sender.Message{View: v, Text: text, Key: alertKey(v)}, numbers}
}

// nextAlert returns the most urgent message for a pager. It sends only each alert's current state,
// so a resolved warning pages nobody. A resolved critical notice still pages, because data may be
// damaged. Info notices open no alert.
func (w *worker) nextAlert(items []item) *outgoing {
	type life struct {
		newest  *message.View
		numbers []int
		// full is set if the remaining items need a separate message.
		full bool
	}
	lives := map[string]*life{}
	keys := []string(nil)
	for i := range items {
		v := &items[i].view
		key := alertKey(*v)
		l := lives[key]
		if l == nil {
			l = &life{}
			lives[key], keys = l, append(keys, key)
		}
		l.full = l.full || v.Over && l.newest != nil && critical(*l.newest)
		if l.full {
			continue
		}
		l.numbers = append(l.numbers, items[i].number)
		if v.Over || v.Severity != fencing.Info.String() && (l.newest == nil || message.Urgency(*v) >= message.Urgency(*l.newest)) {
			l.newest = v
		}
	}
	var next *life
	for _, key := range keys {
		l := lives[key]
		if l.newest == nil {
			return &outgoing{numbers: l.numbers}
		}
		if next == nil || message.Urgency(*l.newest) > message.Urgency(*next.newest) {
			next = l
		}
	}
	return w.render(*next.newest, next.numbers)
}
