package watchdog_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// leaseResponse is the API server's response for one Lease at a given second. By default, node x has stopped renewing,
// and its peers a and b renew.
type leaseResponse struct {
	protocol.Statement
	second  int64
	version string
	// behind is how much earlier than the others this agent has renewed.
	behind   time.Duration
	override http.HandlerFunc
	// giveUp ends the reading, as its deadline would.
	giveUp func()
}

// readAll reads x every 5 simulated seconds, until its boot is proved to have ended or 2 minutes have passed.
func readAll(t *testing.T, options string, change func(*leaseResponse)) (r fencing.Reading, second int64) {
	var now atomic.Int64
	var giveUp atomic.Value // cancels the current reading
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method != http.MethodGet || req.URL.Query().Has("resourceVersion") {
			t.Errorf("got %s %s, want a GET that bypasses the watch cache", req.Method, req.URL)
		}
		node := path.Base(req.URL.Path)
		a := leaseResponse{second: now.Load(), version: "1", Statement: protocol.Statement{
			Version: protocol.Version, Sequence: uint64(now.Load() / 5), BootID: "boot", SystemUUID: "uuid", Self: protocol.Peer{Node: node}, Armed: true, Limit: 10, Timeout: 10,
			Peers: []protocol.Peer{{Node: "a"}, {Node: "b"}}, Settings: "s", Test: protocol.Test{ID: "1", Settings: "s", ResetWithin: 11},
		}}
		a.giveUp = giveUp.Load().(context.CancelFunc)
		change(&a)
		w.Header().Set("Content-Type", "application/json")
		if a.override != nil {
			a.override(w, req)
			return
		}
		text, _ := json.Marshal(a.Statement)
		fmt.Fprintf(w, `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"uid":"u","resourceVersion":%q,"annotations":{%q:%q}},"spec":{"renewTime":%q}}`,
			a.version, protocol.StatementKey, text, time.Unix(1e9, 0).Add(-a.behind).UTC().Format("2006-01-02T15:04:05.000000Z"))
	}))
	defer server.Close()
	ca := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	m := providers.Machine{Node: "x", Address: "x", Credentials: providers.Credentials{Password: fmt.Sprintf(`current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: u, user: {token: secret-token}}]`, server.URL, ca)}}
	d, err := watchdog.New(providers.Settings{Options: []byte(options), Now: func() time.Time { return time.Unix(now.Load(), 0) }})
	if err != nil {
		t.Fatal(err)
	}
	if d.PowerOff(t.Context(), m) == nil || d.PowerOn(t.Context(), m) == nil {
		t.Error("PowerOff or PowerOn succeeded, want errors from both")
	}
	for ; ; now.Add(5) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		giveUp.Store(cancel)
		r = d.Read(ctx, m)
		cancel()
		if r.Power != fencing.Unknown || strings.Contains(fmt.Sprint(r), "secret-token") {
			t.Fatalf("got %+v, want an unknown power state and no token", r)
		}
		if !r.Watchdog.EndedBy.IsZero() || now.Load() == 120 {
			return r, now.Load()
		}
	}
}

func TestRead(t *testing.T) {
	of := func(node string, from, until int64, change func(*leaseResponse)) func(*leaseResponse) {
		return func(a *leaseResponse) {
			if a.Self.Node == node && a.second >= from && a.second <= until {
				change(a)
			}
		}
	}
	virtual := func(a *leaseResponse) { a.Virtual = "QEMU" }
	renewing := func(change func(*leaseResponse)) func(*leaseResponse) {
		return func(a *leaseResponse) { a.version = fmt.Sprint(a.second); change(a) }
	}
	behind := func(a *leaseResponse) { a.behind = time.Minute }
	missing := func(a *leaseResponse) { a.override = http.NotFound }
	hangs := func(a *leaseResponse) {
		a.override = func(_ http.ResponseWriter, r *http.Request) {
			a.giveUp()
			<-r.Context().Done()
		}
	}
	dies := func(a *leaseResponse) {
		a.override = func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, `{"apiVersion":"coordination.k8s.io/v1","kind":"Le`)
		}
	}
	for name, c := range map[string]struct {
		options string
		change  func(*leaseResponse)
		want    string
	}{
		"it has stopped renewing":          {"", func(*leaseResponse) {}, "60 Ended"},
		"it renews":                        {"", func(a *leaseResponse) { a.version = fmt.Sprint(a.second) }, "120 Armed"},
		"a peer has stopped renewing":      {"", renewing(of("a", 0, 120, behind)), "120 Uncovered"},
		"a peer has no Lease":              {"", renewing(of("a", 0, 120, missing)), "120 Uncovered"},
		"a peer has another key":           {"", renewing(of("a", 0, 120, func(a *leaseResponse) { a.Self.Key = "new" })), "120 Uncovered"},
		"a peer's clock is behind":         {"", of("a", 0, 120, behind), "60 Ended"},
		"disarmed before the proof":        {"", of("x", 60, 120, func(a *leaseResponse) { a.Armed = false }), "120 Uncovered"},
		"virtual":                          {"", virtual, "120 Uncovered"},
		"virtual, for tests":               {`{"allowVirtualForTests":true}`, virtual, "60 Ended"},
		"no Lease":                         {"", of("x", 60, 120, missing), "120 Uncovered"},
		"stopped, and a peer has no Lease": {"", of("a", 0, 120, missing), "120 Armed"},
		"a peer's name is a path":          {"", func(a *leaseResponse) { a.Peers[0].Node = "../b" }, "120 Armed"},
		"another node's statement":         {"", func(a *leaseResponse) { a.Self.Node = "a" }, "120 Unknown Malformed"},
		"no resource version":              {"", func(a *leaseResponse) { a.version = "" }, "120 Unknown Malformed"},
		"a newer protocol version":         {"", func(a *leaseResponse) { a.Version++ }, "120 Unknown Malformed"},
		"a truncated response":             {"", of("x", 60, 120, dies), "120 Unknown Malformed"},
		"the final read hangs":             {"", of("x", 60, 60, hangs), "65 Ended"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, second := readAll(t, c.options, c.change)
			if got := strings.TrimSpace(fmt.Sprintln(second, r.Summary(), r.Failure.Kind)); got != c.want {
				t.Errorf("got %s, want %s: %+v", got, c.want, r)
			}
		})
	}
}
