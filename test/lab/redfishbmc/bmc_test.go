package redfishbmc_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/test/lab"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a machine, its BMC, and a client that trusts the lab's CA.
type fixture struct {
	*rf.BMC
	m      *lab.Machine
	client *http.Client
	token  string
}

func start(t *testing.T) *fixture {
	t.Helper()
	m := lab.New(lab.Config{
		Name: "m1", UUID: lab.MustUUID("00112233-4455-6677-8899-aabbccddeeff"),
		Running: true, ShutdownTime: time.Second,
	})
	t.Cleanup(m.Close)
	return serve(t, m, rf.Config{Systems: []rf.System{{Machine: m}}, MaxSessions: 2})
}

func serve(t *testing.T, m *lab.Machine, cfg rf.Config) *fixture {
	t.Helper()
	b, err := rf.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	tr := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: b.CAPool(), MinVersion: tls.VersionTLS12}}
	t.Cleanup(func() {
		tr.CloseIdleConnections()
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	return &fixture{BMC: b, m: m, client: &http.Client{
		Transport: tr, Timeout: time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

type response struct {
	status int
	header http.Header
	body   []byte
	doc    map[string]any
	err    error
}

func (b *fixture) request(method, path, user string, body any, header ...string) response {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	data, _ := json.Marshal(body)
	r, err := http.NewRequestWithContext(ctx, method, b.URL()+path, bytes.NewReader(data))
	if err != nil {
		return response{err: err}
	}
	if user != "" {
		r.SetBasicAuth(user, user+"pass")
	} else if b.token != "" {
		r.Header.Set("X-Auth-Token", b.token)
	}
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	resp, err := b.client.Do(r)
	if err != nil {
		return response{err: err}
	}
	defer func() { _ = resp.Body.Close() }()
	a := response{status: resp.StatusCode, header: resp.Header}
	a.body, a.err = io.ReadAll(io.LimitReader(resp.Body, 8<<20))
	_ = json.Unmarshal(a.body, &a.doc)
	return a
}

func (b *fixture) system() response { return b.request("GET", b.SystemURI("1"), "admin", nil) }

func (b *fixture) power() any { return b.system().doc["PowerState"] }

func (b *fixture) reset(user, kind string, header ...string) response {
	return b.request("POST", b.SystemURI("1")+"/Actions/ComputerSystem.Reset", user, map[string]any{"ResetType": kind}, header...)
}

func TestSystemDescribesMachine(t *testing.T) {
	b := start(t)
	a := b.system()
	if a.err != nil || a.status != 200 {
		t.Fatalf("got status %d and error %v, want 200; body: %s", a.status, a.err, a.body)
	}
	for property, want := range map[string]any{
		"@odata.id": "/redfish/v1/Systems/1", "UUID": b.m.UUID().String(), "SerialNumber": "SN-m1",
		"PowerState": "On", "PowerRestorePolicy": "AlwaysOff",
		"LastResetTime": b.m.State().LastReset.UTC().Format(time.RFC3339),
	} {
		if got := a.doc[property]; got != want {
			t.Errorf("%s is %v, want %v", property, got, want)
		}
	}
	if a.header.Get("ETag") != a.doc["@odata.etag"] {
		t.Error("the ETag header differs from the property")
	}
	for _, path := range []string{"/redfish", "/redfish/v1", "/redfish/v1/", "/redfish/v1/odata"} {
		if a := b.request("GET", path, "", nil); a.status != 200 {
			t.Errorf("%s without authentication: got status %d, want 200", path, a.status)
		}
	}
	for _, path := range []string{"/redfish/v1/Systems", "/redfish/v1/Chassis/1", "/redfish/v1/Managers/1", "/redfish/v1/SessionService"} {
		if a := b.request("GET", path, "reader", nil); a.status != 200 || a.doc["@odata.id"] != path {
			t.Errorf("%s: got %d %s, want 200 and that resource", path, a.status, a.body)
		}
		if a := b.request("GET", path, "", nil); a.status != 401 {
			t.Errorf("%s without authentication: got status %d, want 401", path, a.status)
		}
	}
	if a := b.request("GET", b.SystemURI("2"), "admin", nil); a.status != 404 {
		t.Errorf("unknown system: got status %d, want 404", a.status)
	}
	_ = b.m.PowerLoss("test")
	if got := b.power(); got != "Off" {
		t.Errorf("after a power loss: got PowerState %v, want Off", got)
	}
}

func TestSessions(t *testing.T) {
	b := start(t)
	login := func(user, pass string) response {
		return b.request("POST", "/redfish/v1/SessionService/Sessions", "", map[string]any{"UserName": user, "Password": pass})
	}
	if a := login("admin", "wrong"); a.status != 401 || b.OpenSessions() != 0 {
		t.Errorf("login with a wrong password: got status %d, want 401 and no session", a.status)
	}
	first := login("admin", "adminpass")
	if first.status != 201 || b.OpenSessions() != 1 {
		t.Fatalf("login: got %d %s, want 201 and one session", first.status, first.body)
	}
	b.token = first.header.Get("X-Auth-Token")
	if a := b.request("GET", b.SystemURI("1"), "", nil); a.status != 200 {
		t.Errorf("GET with a session token: got status %d, want 200", a.status)
	}
	last := b.Requests()[len(b.Requests())-1]
	if last.Session != "1" || last.User != "admin" || last.Status != 200 || last.Method != "GET" {
		t.Errorf("got the log entry %+v, want a successful GET by admin in session 1", last)
	}
	login("reader", "readerpass")
	if a := login("admin", "adminpass"); a.status != 503 || !strings.Contains(string(a.body), "RAC0218") {
		t.Errorf("login above the session limit: got %d %s, want 503 and RAC0218", a.status, a.body)
	}
	location := first.header.Get("Location")
	b.Set(rf.SessionDeleteFails)
	if a := b.request("DELETE", location, "", nil); a.status != 500 || b.OpenSessions() != 2 {
		t.Errorf("SessionDeleteFails: got status %d, want 500 and both sessions still open", a.status)
	}
	b.Clear()
	if a := b.request("DELETE", location, "", nil); a.status != 204 || b.OpenSessions() != 1 {
		t.Errorf("logout: got status %d and %d sessions, want 204 and 1", a.status, b.OpenSessions())
	}
	if a := b.request("GET", b.SystemURI("1"), "", nil); a.status != 401 {
		t.Errorf("GET with a closed session's token: got status %d, want 401", a.status)
	}
}

func TestResetAndRoles(t *testing.T) {
	b := start(t)
	if a := b.reset("reader", "ForceOff"); a.status != 403 || b.m.Power() != lab.On {
		t.Errorf("ForceOff by a read-only user: got status %d, want 403 and the machine still on", a.status)
	}
	if a := b.reset("operator", "ForceOff"); a.status != 204 || b.m.Power() != lab.Off {
		t.Errorf("ForceOff: got status %d and power %s, want 204 and Off", a.status, b.m.Power())
	}
	if by := b.m.State().LastOffBy; by != "redfish:operator" {
		t.Errorf("LastOffBy is %q, want redfish:operator", by)
	}
	for kind, want := range map[string]int{"ForceOff": 204, "ForceRestart": 409, "GracefulShutdown": 409, "Nonsense": 400} {
		if a := b.reset("admin", kind); a.status != want {
			t.Errorf("%s of a machine that is off: %d, want %d", kind, a.status, want)
		}
	}
	if a := b.reset("admin", "On"); a.status != 204 || b.m.Power() != lab.On {
		t.Errorf("On: got status %d, want 204 and the machine on", a.status)
	}
	if a := b.reset("admin", "ForceRestart", "If-Match", `"old"`); a.status != 412 {
		t.Errorf("stale ETag: got status %d, want 412", a.status)
	}
	if a := b.reset("admin", "ForceRestart", "If-Match", b.system().header.Get("ETag")); a.status != 204 {
		t.Errorf("current ETag: got %d %s, want 204", a.status, a.body)
	}
	if a := b.reset("admin", "GracefulShutdown"); a.status != 204 || b.power() != "PoweringOff" {
		t.Errorf("GracefulShutdown: got status %d, want 204 and PowerState PoweringOff", a.status)
	}
	eventually(t, "off", func() bool { return b.power() == "Off" })
	_ = b.m.PowerOn("test")
	if a := b.reset("admin", "PowerCycle"); a.status != 204 || b.power() != "Off" {
		t.Errorf("PowerCycle: got status %d, want 204 and PowerState Off", a.status)
	}
	eventually(t, "on again", func() bool { return b.power() == "On" })
	n := 0
	for _, r := range b.Requests() {
		if r.ResetType != "" {
			n++
		}
	}
	if n != 9 { // the requests that got 403 and 412 were rejected before their bodies were read
		t.Errorf("the log has %d commands, want 9", n)
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for the system to be %s", what)
		}
	}
}

func TestCertificates(t *testing.T) {
	b := start(t)
	good := b.Fingerprint()
	// CertSelfSigned is also for another name, which the client checks before the issuer.
	const wrongName = "doesn't contain any IP SANs"
	for kind, text := range map[rf.Certificate]string{
		rf.CertExpired: "expired", rf.CertSelfSigned: wrongName, rf.CertOtherName: wrongName,
	} {
		if err := b.SetCertificate(kind); err != nil {
			t.Fatal(err)
		}
		b.client.CloseIdleConnections()
		a := b.system()
		var rejected *tls.CertificateVerificationError
		if !errors.As(a.err, &rejected) || !strings.Contains(a.err.Error(), text) {
			t.Fatalf("certificate %d: got %v, want a verification error about %q", kind, a.err, text)
		}
		leaf := rejected.UnverifiedCertificates[0]
		selfSigned := leaf.CheckSignature(leaf.SignatureAlgorithm, leaf.RawTBSCertificate, leaf.Signature) == nil
		if want := kind == rf.CertSelfSigned; selfSigned != want {
			t.Errorf("certificate %d: got self-signed %t, want %t", kind, selfSigned, want)
		}
		if b.Fingerprint() == good {
			t.Errorf("certificate %d has the fingerprint of CertGood", kind)
		}
	}
	if err := b.SetCertificate(rf.CertGood); err != nil {
		t.Fatal(err)
	}
	if a := b.system(); a.err != nil || b.Fingerprint() != good {
		t.Errorf("after restoring CertGood: got error %v, want none and the original fingerprint", a.err)
	}
}

func TestSeveralSystemsInOneChassis(t *testing.T) {
	host := lab.New(lab.Config{Name: "dgx", Running: true})
	board := lab.New(lab.Config{Name: "board", Running: true})
	t.Cleanup(host.Close)
	t.Cleanup(board.Close)
	b := serve(t, host, rf.Config{Systems: []rf.System{
		{ID: "DGX", Machine: host}, {ID: "HGX_Baseboard_0", Machine: board},
	}})
	b.Set(rf.MembersRotate())
	first := func() any {
		a := b.request("GET", "/redfish/v1/Systems", "admin", nil)
		return a.doc["Members"].([]any)[0].(map[string]any)["@odata.id"]
	}
	if one, two := first(), first(); one == two {
		t.Errorf("the first member was %v twice, want the order to change", one)
	}
	_ = host.ForceOff("test")
	for id, want := range map[string]string{"DGX": "Off", "HGX_Baseboard_0": "On"} {
		a := b.request("GET", b.SystemURI(id), "admin", nil)
		if a.doc["PowerState"] != want || a.doc["Name"] != "System" {
			t.Errorf("%s: got %s, want PowerState %s and Name System", id, a.body, want)
		}
	}
	if a := b.request("GET", "/redfish/v1/Chassis/1", "admin", nil); a.doc["PowerState"] != "On" {
		t.Errorf("chassis: got %s, want PowerState On", a.body)
	}
}

func TestConfigIsChecked(t *testing.T) {
	for name, cfg := range map[string]rf.Config{"no system": {}, "no machine": {Systems: []rf.System{{}}}} {
		if b, err := rf.Start(cfg); err == nil {
			_ = b.Close()
			t.Errorf("%s: Start accepted an invalid configuration", name)
		}
	}
}
