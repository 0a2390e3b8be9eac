package simulation

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

const channels = `notifications:
- {name: alertmanager, kind: Alertmanager, url: 'http://alertmanager.example.com'}
- {name: hook, kind: Webhook, url: 'http://hook.example.com/', credentials: {secret: {namespace: nodefence, name: bmc}}}
`

// receiver is an Alertmanager, a webhook and a dead man's switch.
type receiver struct {
	mu       sync.Mutex
	refusing bool
	bodies   []string
	// heartbeats has the time of each request to the dead man's switch.
	heartbeats []time.Time
	// ended records, by labels, whether each alert was explicitly resolved. Expiry does not count.
	ended map[string]bool
	// endsAt is when each alert ends or, unless it is sent again, expires.
	endsAt map[string]time.Time
	// events counts the webhook's deliveries by event ID.
	events map[string]int
	// notices contains every notice that the controllers passed to their notifiers.
	notices []message.Notice
}

func newReceiver() *receiver {
	return &receiver{ended: map[string]bool{}, endsAt: map[string]time.Time{}, events: map[string]int{}}
}

func (r *receiver) refuse(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusing = on
}

func (r *receiver) allBodies() string {
	if r == nil {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.bodies, "\n")
}

// alerts counts the active and the resolved alerts whose labels contain name.
func (r *receiver) alerts(name string) (active, ended int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for labels, over := range r.ended {
		switch {
		case !strings.Contains(labels, name):
		case over:
			ended++
		default:
			active++
		}
	}
	return active, ended
}

// connection connects a process to the receiver.
type connection struct{ p *process }

func (c connection) Do(_ context.Context, q providers.Request) (providers.Response, error) {
	r := c.p.w.receiver
	if c.p.isDead() {
		return providers.Response{}, errDead
	}
	if !onlyReportsNoLeader(q.Body) {
		c.p.w.checkReport(c.p, "to "+q.URL)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if q.Method == http.MethodGet {
		r.heartbeats = append(r.heartbeats, time.Now())
		return providers.Response{Status: http.StatusOK}, nil
	}
	r.bodies = append(r.bodies, string(q.Body))
	if r.refusing {
		return providers.Response{Status: http.StatusForbidden, Reason: fmt.Sprint(q.Header), Body: []byte(fmt.Sprint(q.Header, password))}, nil
	}
	if !strings.HasSuffix(q.URL, "/api/v2/alerts") {
		var e struct{ ID string }
		err := json.Unmarshal(q.Body, &e)
		r.events[e.ID]++
		return providers.Response{Status: http.StatusOK}, err
	}
	alerts, err := decodeAlerts(bytes.NewReader(q.Body))
	if err != nil {
		return providers.Response{}, err
	}
	for _, a := range alerts {
		r.endsAt[fmt.Sprint(a.Labels)] = a.EndsAt
		r.ended[fmt.Sprint(a.Labels)] = !a.EndsAt.After(time.Now())
	}
	return providers.Response{Status: http.StatusOK, Header: http.Header{"Date": {time.Now().UTC().Format(http.TimeFormat)}}}, nil
}

func (connection) Close() {}

// onlyReportsNoLeader reports whether a request has nothing but the one alert that S8 permits without leadership.
func onlyReportsNoLeader(body []byte) bool {
	text := string(body)
	return strings.Count(text, `"reason":"NoLeader"`) == max(1, strings.Count(text, `"severity":`))
}

// recordingNotifier records the notices that pass through a notifier.
type recordingNotifier struct {
	*notify.Notifier
	r *receiver
}

func (o recordingNotifier) Notify(notices ...message.Notice) {
	o.r.mu.Lock()
	o.r.notices = append(o.r.notices, notices...)
	o.r.mu.Unlock()
	o.Notifier.Notify(notices...)
}

// resolutionsOf counts the notices that resolve a warning about a healthy node's machine.
func (r *receiver) resolutionsOf(node string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, notice := range r.notices {
		if notice.Kind == message.Machine && notice.Node == node && notice.Over {
			n++
		}
	}
	return n
}

// notifier returns the process's notifier, or nil if the world has no receiver.
func (p *process) notifier(api kube.API, log *zap.Logger) reporting.Notifier {
	if p.w.receiver == nil {
		return nil
	}
	m, err := notify.NewMetrics(p.registry)
	if err != nil {
		p.w.t.Fatal(err)
	}
	events := &recorder{w: p.w}
	return recordingNotifier{r: p.w.receiver, Notifier: notify.New(notify.Settings{
		Channels: func() []config.Channel { return p.config.Load().Notifications }, Secrets: kube.SecretReader{Client: api},
		Groups:    func() []config.Group { return p.config.Load().Groups },
		Heartbeat: func() config.Heartbeat { return p.config.Load().Heartbeat },
		Metrics:   m, Log: log, Now: p.now, Connect: p.connectChannel,
		Trouble: func(_ bool, text string) { events.Event(nil, "Warning", "NotificationsFail", text) },
	})}
}

func (p *process) connectChannel(cfg *tls.Config) notify.Connection {
	if p.w.product == nil {
		return connection{p}
	}
	return providers.NewHTTP(cfg, 0, p.now, p.w.product.dialer(p).Dialer(true))
}

const teamChannel = "- {name: team, kind: Alertmanager, url: 'http://team.example.com', namespaces: [default]}\n"

// stuckNotices returns the operators' notices about stuck workloads so far.
func (r *receiver) stuckNotices() []message.Notice {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.notices), func(n message.Notice) bool {
		return n.Kind != message.Workload || n.Entry.Reason != fencing.ReasonWorkloadsStuck
	})
}
