package agent

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"path"
	"reflect"
	"runtime"
	"strings"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
)

// process is the simulated host, socket and HTTP transport of one agent process.
type process struct {
	m         *machine
	terminate func()
	open      bool
	inbox     chan datagram
	closed    chan struct{}
}

type datagram struct {
	from netip.AddrPort
	data []byte
}

// do calls f with the world locked. If the process was killed, it ends the calling goroutine instead.
func (p *process) do(f func()) {
	p.m.w.mu.Lock()
	defer p.m.w.mu.Unlock()
	if p.m.agent != p {
		runtime.Goexit()
	}
	f()
}

func (p *process) stalls() {
	var d time.Duration
	p.do(func() { d, p.m.stall = p.m.stall, 0 })
	time.Sleep(d)
}

// Uptime runs slow by half of the clock drift that the bound allows.
func (p *process) Uptime() (d time.Duration) {
	p.do(func() { d = (time.Minute + time.Since(p.m.bootedAt)) * 995 / 1000 })
	return d
}

func (p *process) Inspect() (f host.Facts) { p.do(func() { f = p.m.facts }); return f }
func (p *process) Sync()                   {}

func (p *process) Load(into any) (err error) {
	p.do(func() {
		if p.m.disk != nil {
			err = json.Unmarshal(p.m.disk, into)
		}
	})
	return err
}

func (p *process) Save(value any) (err error) {
	p.stalls()
	p.do(func() { p.m.disk, err = json.Marshal(value) })
	return err
}

func (p *process) Open() (_ host.Watchdog, err error) {
	p.do(func() {
		p.open = p.m.identity != ""
		if p.open {
			p.m.feed()
		}
	})
	if !p.open {
		return nil, errors.New("another program has it")
	}
	return dog{p}, nil
}

type dog struct{ *process }

func (d dog) Identity() (s string) { d.do(func() { s = d.m.identity }); return s }
func (d dog) Feed() error          { d.stalls(); d.do(d.m.feed); return nil }
func (d dog) Close() error         { d.do(func() { d.open = false; d.m.feed() }); return nil }

func (d dog) Disarm() error {
	d.do(func() {
		d.open = false
		if !d.m.noWayOut {
			d.m.stopWatchdog()
		}
	})
	return nil
}

func (p *process) Close() error { close(p.closed); return nil }

func (p *process) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-p.inbox:
		return copy(b, d.data), d.from, nil
	case <-p.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (p *process) WriteToUDPAddrPort(b []byte, address netip.AddrPort) (int, error) {
	p.do(func() {
		p.m.w.send(func() {
			if to := p.m.w.machines[address.Port()-1]; to.agent != nil && !p.m.w.noUDP && to.partition == p.m.partition && len(to.agent.inbox) < cap(to.agent.inbox) {
				to.agent.inbox <- datagram{p.m.address, b}
			}
		})
	})
	return len(b), nil
}

// RoundTrip delivers a request to the API server, which executes it even if the sender has stopped waiting.
func (p *process) RoundTrip(r *http.Request) (*http.Response, error) {
	w := p.m.w
	answer := make(chan *http.Response, 1)
	var fault outcome
	p.do(func() {
		if w.fault != nil {
			fault = w.fault(p.m, r)
		}
		if w.apiDown || p.m.noAPI || p.m.partition != 0 || fault.lost || fault.err != nil {
			return
		}
		w.send(func() {
			status, object := fault.status, any(nil)
			if status == 0 {
				status, object = w.serve(p.m, r)
			}
			body, _ := json.Marshal(object)
			w.after(fault.delay, func() {
				w.send(func() { answer <- &http.Response{StatusCode: status, Body: io.NopCloser(bytes.NewReader(body))} })
			})
		})
	})
	if fault.err != nil {
		return nil, fault.err
	}
	select {
	case resp := <-answer:
		return resp, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// outcome is what a fault does to one request. The zero value does nothing.
type outcome struct {
	// status is returned in place of serving the request, and err in place of any response.
	status int
	err    error
	lost   bool
	delay  time.Duration
}

// serve is an API server with OwnerReferencesPermissionEnforcement.
func (w *world) serve(m *machine, r *http.Request) (int, any) {
	from := w.leases
	if strings.HasPrefix(r.URL.Path, kubeletLeases) {
		from = w.heartbeats
	}
	stored, there := from[path.Base(r.URL.Path)]
	if r.Method == http.MethodPost {
		stored = from[m.name]
	}
	switch {
	case m.noToken:
		return http.StatusUnauthorized, nil
	case r.URL.Path == apiEndpoints:
		return http.StatusOK, json.RawMessage(`{"ports": [{"port": 6443}],
			"endpoints": [{"addresses": ["192.0.2.1"]}, {"addresses": ["192.0.2.2"]}, {"addresses": ["2001:db8::3"]}]}`)
	case r.URL.Path == fencingCases:
		_, node, _ := strings.Cut(r.URL.Query().Get("labelSelector"), "=")
		status := cmp.Or(w.caseStatus, `{"state": "Suspected", "verdict": {"reason": "OffNotProved", "exactReason": "EndNotProved"}}`)
		return http.StatusOK, json.RawMessage(fmt.Sprintf(`{"items": [{"spec": {"nodeName": %q}, "status": %s}]}`, node, status))
	case strings.Contains(r.URL.Path, "/nodes/"):
		return http.StatusOK, lease{Metadata: metadata{UID: "uid-" + m.name, Labels: map[string]string{"rack": m.rack}}}
	case r.Method == http.MethodGet && path.Base(r.URL.Path) == "leases":
		label, value, _ := strings.Cut(r.URL.Query().Get("labelSelector"), "=")
		var list struct{ Items []lease }
		for _, l := range w.leases {
			if l.Metadata.Labels[label] == value {
				list.Items = append(list.Items, l)
			}
		}
		return http.StatusOK, list
	case r.Method == http.MethodGet && there:
		return http.StatusOK, stored
	case r.Method == http.MethodGet:
		return http.StatusNotFound, nil
	}
	var l lease
	if json.NewDecoder(r.Body).Decode(&l) != nil || l.Metadata.ResourceVersion != stored.Metadata.ResourceVersion {
		return http.StatusConflict, nil
	}
	if there && !reflect.DeepEqual(l.Metadata.OwnerReferences, stored.Metadata.OwnerReferences) {
		return http.StatusForbidden, nil
	}
	at, _ := time.Parse(time.RFC3339, l.Spec.RenewTime)
	l.Spec.RenewTime = at.Add(m.skew).Format(time.RFC3339Nano)
	return http.StatusOK, w.store(l)
}

func (w *world) store(l lease) lease {
	w.version++
	l.Metadata.ResourceVersion = fmt.Sprint(w.version)
	if l.Metadata.UID == "" {
		l.Metadata.UID = l.Metadata.ResourceVersion
	}
	w.leases[l.Metadata.Name] = l
	return l
}
