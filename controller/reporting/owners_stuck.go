package reporting

import (
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// warnOperators keeps one alert open for each case whose workloads are stuck, because only the
// cluster's operators can fix most causes. A new leader raises an open alert again.
func (o *Owners) warnOperators(losses []message.Loss, now time.Time) {
	byCase := map[string][]message.Loss{}
	for _, l := range losses {
		byCase[l.Case.Name] = append(byCase[l.Case.Name], l)
	}
	total := 0
	for _, name := range slices.Sorted(maps.Keys(byCase)) {
		kase := *byCase[name][0].Case
		n, stuck := message.OfStuck(kase, byCase[name], now)
		total += stuck
		last, known := o.lastStuck[name]
		o.lastStuck[name] = n
		reworded := n.Entry.Message != last.Entry.Message || n.Remedy != last.Remedy
		switch warned := known && !last.Over; {
		case !n.Over && !warned:
			o.Notifier.Notify(n)
			o.alertStuck(kase, n)
		case n.Over && warned:
			o.endStuck(n)
		case n.Over && !known && kase.OpenedAt.Before(o.began), !n.Over && reworded:
			n.Quiet = true // It ends the previous leader's alert, or refreshes the text of this one's.
			o.Notifier.Notify(n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.lastStuck)) {
		if byCase[name] != nil {
			continue
		}
		if last := o.lastStuck[name]; !last.Over {
			n, _ := message.OfStuck(fencing.Case{Name: name, Node: last.Node, Group: last.Group}, nil, now)
			o.endStuck(n)
		}
		delete(o.lastStuck, name)
	}
	o.Metrics.Stuck.Set(float64(total))
}

func (o *Owners) alertStuck(kase fencing.Case, n message.Notice) {
	v, e := n.View(""), n.Entry
	e.Message = v.Title + " " + e.Message + ". " + v.Remedy
	o.Log.Warn("ALERT: "+e.Message, zap.String("node", kase.Node), zap.String("case", kase.Name), zap.String("reason", string(e.Reason)), zap.Stringer("severity", e.Severity))
	o.Metrics.Alerts.WithLabelValues(string(e.Reason), e.Severity.String()).Inc()
	open, fc := o.Cases.Get(kase.Node)
	if open.Name != kase.Name {
		fc = nil
	}
	o.caseEvent(subjectOf(kase, fc), e)
}

func (o *Owners) endStuck(n message.Notice) {
	o.Notifier.Notify(n)
	o.Log.Info("the node's workloads are no longer stuck", zap.String("node", n.Node), zap.String("case", n.Case.Name))
}
