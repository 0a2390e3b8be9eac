package notify

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// pagingSchemes are the Shoutrrr services that ring a phone, or that may forward to one that does.
var pagingSchemes = append([]string{"pushover", "ntfy", "gotify", "generic"}, incidentSchemes...)

// incidentSchemes are those that keep incidents, and so receive no Info.
var incidentSchemes = []string{"pagerduty", "opsgenie", "jsm"}

// CanPage reports whether a channel can wake someone, unlike a chat or email. It returns true if the URL cannot be read.
func CanPage(ctx context.Context, ch *config.Channel, secrets config.SecretGetter) bool {
	c, err := ch.Secrets(ctx, secrets)
	return err != nil || !isChat(ch, c.Password)
}

func isChat(ch *config.Channel, address string) bool {
	service := serviceOf(ch, address)
	return service != "" && !slices.Contains(pagingSchemes, service)
}

// serviceOf returns the Shoutrrr service of a channel's URL, or "".
func serviceOf(ch *config.Channel, address string) string {
	u, err := url.Parse(address)
	if ch.Kind != config.Shoutrrr || err != nil {
		return ""
	}
	service, _, _ := strings.Cut(u.Scheme, "+")
	return service
}

// pageKey identifies a page, or returns "" if v is not one. A page is a warning or a critical notice for the cluster's
// operators. The warning about the heartbeat is none, because withholding the heartbeat would keep it from ending.
func pageKey(v message.View) string {
	if v.Over || v.Severity == fencing.Info.String() || v.Namespace != "" || v.Channel == message.HeartbeatChannel {
		return ""
	}
	return subjectOf(v) + "/" + v.Reason
}

// pageLedger records what the channels have done with each page. They share it, because one channel suffices to deliver a page.
type pageLedger struct {
	mu    sync.Mutex
	pages map[routedPage]pageResult
}

// routedPage is a page on its way either to the chats or to the paging channels.
type routedPage struct {
	key  string
	chat bool
}

// pageResult says when a channel last accepted a page, and when one last rejected it for good.
type pageResult struct {
	accepted, rejected time.Time
	// by is the first channel that accepted it.
	by string
}

func newPageLedger() *pageLedger { return &pageLedger{pages: map[routedPage]pageResult{}} }

// notePage records the service's final response to a page. An empty key is ignored.
func (w *worker) notePage(key string, accepted bool) {
	if key == "" {
		return
	}
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	page := routedPage{key, w.chat.Load()}
	r := w.ledger.pages[page]
	if accepted {
		r.accepted = w.s.Now()
		r.by = cmp.Or(r.by, w.ch.Name)
	} else {
		r.rejected = w.s.Now()
	}
	w.ledger.pages[page] = r
}

// pagedCases returns the cases with a page that this paging channel was the first to accept.
func (l *pageLedger) pagedCases(channel string) map[string]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	cases := map[string]bool{}
	for page, r := range l.pages {
		rest, ofCase := strings.CutPrefix(page.key, "case/")
		if ofCase && !page.chat && r.by == channel {
			name, _, _ := strings.Cut(rest, "/")
			cases[name] = true
		}
	}
	return cases
}

// openPage is a page that is queued, or whose problem continues.
type openPage struct {
	since time.Time
	// deliverable is set if a channel that is not failing wants the page.
	deliverable bool
}

// stuckPage returns the key of a page that no channel has accepted, and that each channel that wants it fails to deliver.
// Chats count only if no paging channel wants the page.
// It returns "" if there is none. It also removes the pages that have ended from the ledger.
func (n *Notifier) stuckPage() (stuck string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	open := map[routedPage]openPage{}
	conditions := n.conditions.all()
	for _, w := range n.workers {
		failing, _ := w.health.get()
		for key, since := range w.wantedPages(conditions) {
			page := routedPage{key, w.chat.Load()}
			p := open[page]
			if since.After(p.since) {
				p.since = since
			}
			p.deliverable = p.deliverable || failing == nil
			open[page] = p
		}
	}
	n.ledger.mu.Lock()
	defer n.ledger.mu.Unlock()
	maps.DeleteFunc(n.ledger.pages, func(page routedPage, _ pageResult) bool { _, known := open[page]; return !known })
	for page, p := range open {
		if _, hasPager := open[routedPage{key: page.key}]; page.chat && hasPager {
			continue
		}
		r := n.ledger.pages[page]
		accepted, rejected := !r.accepted.Before(p.since), !r.rejected.Before(p.since)
		if !accepted && (rejected || !p.deliverable) {
			stuck = max(stuck, page.key)
		}
	}
	return stuck
}

// wantedPages returns the open pages that the channel wants, and when each began. The conditions outlast the
// queue, whose items expire and are lost with the leader.
func (w *worker) wantedPages(conditions []condition) map[string]time.Time {
	pages := w.queue.pages()
	for _, c := range conditions {
		// Some alerts must be delivered even after they have ended.
		owed := c.until.IsZero() || c.mustFire() && c.since.After(w.started)
		aboutItself := c.notice.Channel == w.ch.Name
		if owed && !aboutItself && w.ch.Wants(c.notice) {
			pages[pageKey(c.notice.View(""))] = c.since
		}
	}
	delete(pages, "")
	return pages
}

// pages is like wantedPages for the queued items. It omits reminders, which add nothing to an accepted page, and warnings whose
// resolution is queued, which page nobody.
func (q *queue) pages() map[string]time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	pages := map[string]time.Time{}
	resolved := map[string]bool{}
	for _, it := range slices.Backward(q.items) {
		resolved[it.alert] = resolved[it.alert] || it.view.Over
		obsolete := resolved[it.alert] && !isCritical(it.view) && !it.final
		if key := pageKey(it.view); !it.silent && !it.view.Again && !obsolete && pages[key].IsZero() {
			pages[key] = it.view.At
		}
	}
	return pages
}
