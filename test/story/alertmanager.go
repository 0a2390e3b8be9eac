package story

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
)

// alerts tracks the Alertmanager that nodefence notifies.
type alerts struct {
	url string
	// seen holds every alert so far, by fingerprint.
	seen map[string]alert
}

// findAlertmanager returns the path of the binary under its Debian or upstream name, or "" if it is not installed.
func findAlertmanager() string {
	for _, name := range []string{"prometheus-alertmanager", "alertmanager"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// StartAlertmanager runs Alertmanager until the world closes. Call it before StartNodefence, which configures the
// channel.
func (w *World) StartAlertmanager(program string) error {
	address, err := w.reserveAddress()
	if err != nil {
		return err
	}
	settings := filepath.Join(w.Cluster.Dir, "alertmanager.yaml")
	if err := os.WriteFile(settings, []byte("route: {receiver: nobody, group_by: [node]}\nreceivers: [{name: nobody}]\n"), 0o600); err != nil {
		return err
	}
	p, err := controlplane.StartProcess(w.Cluster.Dir, "alertmanager", nil, program, "--config.file="+settings,
		"--web.listen-address="+address, "--cluster.listen-address=", "--storage.path="+filepath.Join(w.Cluster.Dir, "alertmanager"))
	if err != nil {
		return err
	}
	w.alerts = &alerts{url: "http://" + address, seen: map[string]alert{}}
	w.followers.Go(func() {
		defer p.Kill()
		w.followAlerts(w.background)
	})
	return nil
}

// followAlerts adds a timeline line whenever an alert fires or resolves.
func (w *World) followAlerts(ctx context.Context) {
	active := map[string]string{}
	for {
		if now, err := w.alerts.active(ctx); err == nil { // Requests fail while Alertmanager is starting or stopping.
			for id, a := range now {
				if active[id] == "" {
					active[id] = a.Labels["alertname"] + " for " + a.Labels["node"]
					w.mu.Lock()
					w.alerts.seen[id] = a
					w.mu.Unlock()
					w.Timeline.Add("alerts", "%s: %s", a.Labels["alertname"], a.Annotations["summary"])
				}
			}
			for id, name := range active {
				if _, still := now[id]; !still {
					w.Timeline.Add("alerts", "%s is resolved", name)
					delete(active, id)
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(250 * time.Millisecond):
		}
	}
}

type alert struct {
	Fingerprint         string
	Labels, Annotations map[string]string
}

// active returns the firing alerts, by fingerprint.
func (a *alerts) active(ctx context.Context) (map[string]alert, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.url+"/api/v2/alerts", nil)
	if err != nil {
		return nil, err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, failf("list alerts: got status %s, want 200", res.Status)
	}
	var all []alert
	if err := json.NewDecoder(res.Body).Decode(&all); err != nil {
		return nil, err
	}
	by := map[string]alert{}
	for _, one := range all {
		by[one.Fingerprint] = one
	}
	return by, nil
}

// expectAlerts checks that each named alert has fired. It passes if the world has no Alertmanager.
func (w *World) expectAlerts(names ...string) error {
	seen := w.alertNames(func(alert) bool { return true })
	for _, name := range names {
		if w.alerts != nil && !slices.Contains(seen, name) {
			return failf("got alerts %v, want %s among them", seen, name)
		}
	}
	return nil
}

// expectOnlyAlert checks that the named alerts fired once, and that all other alerts were informational.
func (w *World) expectOnlyAlert(names ...string) error {
	seen := w.alertNames(func(a alert) bool { return a.Labels["severity"] != "info" })
	if w.alerts != nil && !slices.Equal(seen, names) {
		return failf("got alerts %v, want %v", seen, names)
	}
	return nil
}

// alertNames returns the names of the alerts so far that match kind.
func (w *World) alertNames(kind func(alert) bool) (names []string) {
	if w.alerts == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range w.alerts.seen {
		if kind(a) {
			names = append(names, a.Labels["alertname"])
		}
	}
	return names
}
