package simulation

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const alertmanagerHost = "127.0.2.1"

// receivedAlert is an alert as on-call sees it, from when it fires until it is resolved or expires.
type receivedAlert struct {
	Labels, Annotations map[string]string
	EndsAt              time.Time
	firedAt             time.Time
	// resolved is set if nodefence ended the alert. On a pager, any other alert stays open.
	resolved bool
}

func (a receivedAlert) firing() bool { return a.EndsAt.After(time.Now()) }

// pages reports whether the alert reaches a pager.
func (a receivedAlert) pages() bool { return a.Labels["severity"] != "info" }

func (a receivedAlert) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s (%s) %s", a.Labels["severity"], a.Labels["alertname"], a.Labels["reason"], a.Labels["node"]))
}

// alertLog is an Alertmanager that keeps every alert.
type alertLog struct {
	mu     sync.Mutex
	alerts []receivedAlert
}

func (p *product) startAlertmanager() {
	p.alertmanager = &alertLog{}
	l := p.net.Listen(alertmanagerHost + ":80")
	go func() { _ = http.Serve(l, p.alertmanager) }() // It ends with the network.
}

// ServeHTTP implements POST /api/v2/alerts. Labels identify an alert.
func (l *alertLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var posted []receivedAlert
	if err := json.NewDecoder(r.Body).Decode(&posted); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range posted {
		a.firedAt, a.resolved = time.Now(), !a.firing()
		if i := slices.IndexFunc(l.alerts, func(b receivedAlert) bool { return !b.resolved && maps.Equal(a.Labels, b.Labels) }); i >= 0 {
			a.firedAt = l.alerts[i].firedAt
			l.alerts[i] = a
		} else if a.firing() {
			l.alerts = append(l.alerts, a)
		}
	}
}

// all returns the alerts so far, oldest first.
func (l *alertLog) all() []receivedAlert {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.alerts)
}

func (l *alertLog) String() string {
	var b strings.Builder
	for _, a := range l.all() {
		fmt.Fprintf(&b, "alert from %s to %s: %s: %.400q\n", a.firedAt.Format(time.TimeOnly), a.EndsAt.Format(time.TimeOnly), a, a.Annotations["description"])
	}
	return b.String()
}
