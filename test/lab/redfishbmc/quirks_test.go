package redfishbmc_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// hasProperty returns a check that a response has status 200 and a property with the value want.
func hasProperty(property string, want any) func(*fixture, response) bool {
	return func(_ *fixture, a response) bool {
		got, present := a.doc[property]
		return a.status == 200 && present && got == want
	}
}

func missing(property string) func(*fixture, response) bool {
	return func(_ *fixture, a response) bool {
		_, present := a.doc[property]
		return a.status == 200 && a.doc["@odata.id"] != nil && !present
	}
}

func responds(status int, text string) func(*fixture, response) bool {
	return func(_ *fixture, a response) bool { return a.status == status && strings.Contains(string(a.body), text) }
}

func failed(_ *fixture, a response) bool { return a.err != nil }

// uuid is the UUID of the machine that start creates.
const uuid = "00112233-4455-6677-8899-aabbccddeeff"

// readingQuirks lists the quirks that affect a GET of the system, each with a check for its effect.
var readingQuirks = []struct {
	quirk rf.Quirk
	shows func(*fixture, response) bool
}{
	{rf.HTMLBody, responds(200, "<html>")},
	{rf.NullBody, responds(200, "null")},
	{rf.EmptyBody, func(_ *fixture, a response) bool { return a.status == 200 && len(a.body) == 0 }},
	{rf.EmptyObject, responds(200, "{}")},
	{rf.TruncatedJSON, func(_ *fixture, a response) bool { return a.status == 200 && len(a.body) > 9 && a.doc == nil }},
	{rf.CutHalfway, failed},
	{rf.CutAtOnce, failed},
	{rf.Megabyte, func(_ *fixture, a response) bool { return len(a.body) > 1<<20 && a.doc["PowerState"] == "On" }},
	{rf.EndlessBody, func(_ *fixture, a response) bool { return a.err != nil || len(a.body) == 8<<20 }},
	{rf.HangForever, failed},
	{rf.Slow(time.Minute), failed},
	{rf.Unauthorized, responds(401, "NoValidSession")},
	{rf.UnauthorizedNowAndThen(1), responds(401, "")},
	{rf.Forbidden, responds(403, "InsufficientPrivilege")},
	{rf.NotFound, responds(404, "ResourceMissingAtURI")},
	{rf.InternalError, responds(500, "InternalError")},
	{rf.HPENotReady, responds(503, "ResourceNotReadyRetry")},
	{rf.IDRACNotReady, responds(400, "SWC0700")},
	{rf.Unavailable(30 * time.Second), func(_ *fixture, a response) bool { return a.status == 503 && a.header.Get("Retry-After") == "30" }},
	{rf.Redirect(307, "https://example.invalid"), func(_ *fixture, a response) bool {
		return a.status == 307 && a.header.Get("Location") == "https://example.invalid/redfish/v1/Systems/1"
	}},
	{rf.PowerStateNull, hasProperty("PowerState", nil)},
	{rf.PowerStateMissing, missing("PowerState")},
	{rf.PowerStateText("Reset"), hasProperty("PowerState", "Reset")},
	{rf.PowerStateValue(7), hasProperty("PowerState", 7.0)},
	{rf.ReadsOff, hasProperty("PowerState", "Off")},
	{rf.NotANumber, responds(200, "N/A")},
	{rf.SystemProperty("Model", 3), hasProperty("Model", 3.0)},
	{rf.SystemUUID("x"), hasProperty("UUID", "x")},
	{rf.UUIDVendorDefault, hasProperty("UUID", "03000200-0400-0500-0006-000700080009")},
	{rf.UUIDZero, hasProperty("UUID", "00000000-0000-0000-0000-000000000000")},
	{rf.UUIDMissing, missing("UUID")},
	{rf.UUIDUpperCase, hasProperty("UUID", strings.ToUpper(uuid))},
	{rf.UUIDSwapped, hasProperty("UUID", "33221100-5544-7766-8899-aabbccddeeff")},
	{rf.UUIDReversed, hasProperty("UUID", "ffeeddcc-bbaa-9988-7766-554433221100")},
	{rf.UUIDRawReversed, hasProperty("UUID", "ffeeddcc-bbaa-9988-6677-445500112233")},
	{rf.SerialDefault, hasProperty("SerialNumber", "To be filled by O.E.M.")},
	{rf.WrongMachine(), func(_ *fixture, a response) bool { return a.status == 200 && a.doc["UUID"] != uuid }},
	{rf.LastReset1970, hasProperty("LastResetTime", "1970-01-01T00:00:12Z")},
	{rf.LastResetZero, hasProperty("LastResetTime", "0000-00-00T00:00:00Z")},
	{rf.LastResetMissing, missing("LastResetTime")},
	{rf.BootProgressUnspecified, responds(200, `"LastState":"Unspecified"`)},
	{rf.BootProgressStuck, responds(200, `"LastState":"SystemHardwareInitializationComplete"`)},
	{rf.BootProgressMissing, missing("BootProgress")},
	{rf.WrongODataType, hasProperty("@odata.type", "#Chassis.v1_20_0.Chassis")},
	{rf.WrongODataID, hasProperty("@odata.id", "/redfish/v1/Systems/another")},
	{rf.WithoutForceOff, func(b *fixture, a response) bool {
		return a.err == nil && responds(200, "GracefulShutdown")(b, a) && !strings.Contains(string(a.body), "ForceOff")
	}},
	{rf.WithoutReset, missing("Actions")},
}

// TestSystemQuirks checks that each quirk has its effect, and that Clear undoes it.
func TestSystemQuirks(t *testing.T) {
	for _, c := range readingQuirks {
		t.Run(c.quirk.Name, func(t *testing.T) {
			t.Parallel()
			b := start(t)
			timeout := b.client.Timeout
			switch c.quirk.Name {
			case "HangForever", "Slow", "EndlessBody": // these may block until the client times out
				b.client.Timeout = 200 * time.Millisecond
			}
			b.Set(c.quirk)
			if a := b.system(); !c.shows(b, a) {
				t.Errorf("the response lacks the quirk's effect: status %d, error %v, body %.300s", a.status, a.err, a.body)
			}
			b.Clear()
			b.client.Timeout = timeout
			if a := b.system(); a.err != nil || a.doc["PowerState"] != "On" || a.doc["UUID"] != uuid {
				t.Errorf("after Clear: got status %d, error %v and body %.300s; want PowerState On and the machine's UUID", a.status, a.err, a.body)
			}
		})
	}
}

// TestReadsOn checks that ReadsOn reports On even after the machine is powered off, and that Clear undoes it.
func TestReadsOn(t *testing.T) {
	b := start(t)
	b.Set(rf.ReadsOn)
	if got := b.power(); got != "On" {
		t.Errorf("running machine: got PowerState %v, want On", got)
	}
	b.reset("admin", "ForceOff")
	eventually(t, "off", func() bool { return b.m.Power() == lab.Off })
	if got := b.power(); got != "On" {
		t.Errorf("after the power-off: got PowerState %v, want On", got)
	}
	b.Clear()
	if got := b.power(); got != "Off" {
		t.Errorf("after Clear: got PowerState %v, want Off", got)
	}
}

// TestOtherResourceQuirks checks the quirks of resources other than the system.
func TestOtherResourceQuirks(t *testing.T) {
	for _, c := range []struct {
		quirk rf.Quirk
		path  string
		shows func(*fixture, response) bool
	}{
		{rf.RootWithoutSystems, "/redfish/v1/", missing("Systems")},
		{rf.RootUUIDIsSystems, "/redfish/v1/", hasProperty("UUID", "00112233-4455-6677-8899-aabbccddeeff")},
		{rf.RootUUIDIsSystems, "/redfish/v1/Managers/1", hasProperty("UUID", "00112233-4455-6677-8899-aabbccddeeff")},
		{rf.ManagerWithoutPowerState, "/redfish/v1/Managers/1", missing("PowerState")},
		{rf.ChassisPower("Off"), "/redfish/v1/Chassis/1", hasProperty("PowerState", "Off")},
		{rf.Unlicensed, "/redfish/v1/Systems", responds(403, "OemLicenseNotPassed")},
		{rf.Disabled, "/redfish/v1/", responds(404, "ResourceMissingAtURI")},
		{rf.NoMembers, "/redfish/v1/Systems", missing("Members")},
		{rf.EmptyCollection, "/redfish/v1/Systems", responds(200, `"Members":[]`)},
		{rf.MemberNull, "/redfish/v1/Systems", responds(200, `"Members":[null]`)},
		{rf.MemberEmpty, "/redfish/v1/Systems", responds(200, `"Members":[{}]`)},
		{rf.MemberEmptyID, "/redfish/v1/Systems", responds(200, `"Members":[{"@odata.id":""}]`)},
		{rf.MemberIsRoot, "/redfish/v1/Systems", responds(200, `"Members":[{"@odata.id":"/redfish/v1/"}]`)},
		{rf.HTMLBody.At(rf.AreaRoot), "/redfish/v1/", responds(200, "<html>")},
	} {
		t.Run(c.quirk.Name, func(t *testing.T) {
			t.Parallel()
			b := start(t)
			b.Set(c.quirk)
			if a := b.request("GET", c.path, "admin", nil); !c.shows(b, a) {
				t.Errorf("the response lacks the quirk's effect: status %d, error %v, body %s", a.status, a.err, a.body)
			}
		})
	}
}

func TestResetQuirks(t *testing.T) {
	b := start(t)
	b.Set(rf.IgnoresReset)
	if a := b.reset("admin", "ForceOff"); a.status != 204 || b.m.Power() != lab.On {
		t.Errorf("IgnoresReset: got status %d and power %s, want 204 and On", a.status, b.m.Power())
	}
	b.Set(rf.PreconditionFailed)
	if a := b.reset("admin", "ForceRestart", "If-Match", b.system().header.Get("ETag")); a.status != 412 {
		t.Errorf("PreconditionFailed: got status %d, want 412", a.status)
	}
	if a := b.reset("admin", "ForceRestart"); a.status != 204 {
		t.Errorf("PreconditionFailed without If-Match: got status %d, want 204", a.status)
	}
	b.Set(rf.QueuedForceOff(time.Second), rf.OffWhenAccepted)
	if a := b.reset("admin", "ForceOff"); a.status != 202 || b.m.Power() != lab.On || b.power() != "Off" {
		t.Errorf("QueuedForceOff and OffWhenAccepted: got status %d and power %s, want 202 and On, reported as Off", a.status, b.m.Power())
	}
	eventually(t, "off", func() bool { return b.m.Power() == lab.Off })
	b.Set(rf.ForceOffRefusedWhenOff(http.StatusConflict))
	if a := b.reset("admin", "ForceOff"); a.status != 409 {
		t.Errorf("ForceOffRefusedWhenOff: got status %d, want 409", a.status)
	}
	_ = b.m.PowerOn("test")
	b.Set(rf.StaleAfterForceOff(time.Hour))
	if a := b.reset("admin", "ForceOff"); a.status != 204 || b.m.Power() != lab.Off || b.power() != "On" {
		t.Errorf("StaleAfterForceOff: got status %d, want 204 and the machine off but reported as On", a.status)
	}
	b.Clear()
	b.Set(rf.StaleAfterForceOff(20 * time.Millisecond))
	b.reset("admin", "ForceOff")
	eventually(t, "Off", func() bool { return b.power() == "Off" })
	_ = b.m.PowerOn("test")
	b.Set(rf.ResetDoneAnswerLost)
	if a := b.reset("admin", "ForceOff"); a.err == nil || b.m.Power() != lab.Off {
		t.Errorf("ResetDoneAnswerLost: got status %d and power %s, want no response and Off", a.status, b.m.Power())
	}
}

func TestPowerStateQuirks(t *testing.T) {
	b := start(t)
	_ = b.m.GracefulShutdown("test")
	b.Set(rf.OffWhenAccepted)
	if got := b.power(); got != "Off" || b.m.Power() != lab.PoweringOff {
		t.Errorf("OffWhenAccepted: got %v while the machine is %s, want Off while it is PoweringOff", got, b.m.Power())
	}
	b.Set(rf.OnWhileShuttingDown)
	if got := b.power(); got != "On" {
		t.Errorf("OnWhileShuttingDown: got %v, want On", got)
	}
	eventually(t, "off", func() bool { return b.m.Power() == lab.Off })
	_ = b.m.PowerOn("test")
	_ = b.m.Suspend("test")
	b.Clear()
	if got := b.power(); got != "Paused" {
		t.Errorf("suspended machine: got %v, want Paused", got)
	}
	b.Set(rf.SuspendedReadsOff)
	if got := b.power(); got != "Off" {
		t.Errorf("SuspendedReadsOff: got %v, want Off", got)
	}
}

func TestBMCRestart(t *testing.T) {
	b := start(t)
	// To tolerate a busy host, a phase lasts 1 minute if the test must observe it, and 20 ms if it must end.
	b.RestartBMC(time.Minute, 0)
	if a := b.system(); a.err == nil {
		t.Errorf("during the restart: got status %d, want no response", a.status)
	}
	b.RestartBMC(20*time.Millisecond, time.Minute)
	eventually(t, "Off", func() bool { return b.power() == "Off" })
	if b.m.Power() != lab.On {
		t.Error("restarting the BMC changed the machine's power state")
	}
	b.RestartBMC(0, 20*time.Millisecond)
	eventually(t, "On", func() bool { return b.power() == "On" })

	_ = b.m.ForceOff("test")
	b.Set(rf.RestartReapplies)
	b.RestartBMC(20*time.Millisecond, 0)
	eventually(t, "started by the restart", func() bool { return b.m.Power() == lab.On })

	b.Set(rf.CrashesWhenPolled(2, time.Minute, time.Minute))
	b.system()
	b.system()
	if a := b.system(); a.err == nil {
		t.Errorf("CrashesWhenPolled: the third request got status %d, want no response", a.status)
	}
}

func TestLoginQuirks(t *testing.T) {
	b := start(t)
	other := httptest.NewTLSServer(http.NotFoundHandler())
	defer other.Close()
	login := func() response {
		return b.request("POST", "/redfish/v1/SessionService/Sessions", "", map[string]any{"UserName": "admin", "Password": "adminpass"})
	}
	b.Set(rf.SessionRedirect(301, other.URL))
	if a := login(); a.status != 301 || !strings.HasPrefix(a.header.Get("Location"), other.URL) || b.OpenSessions() != 0 {
		t.Errorf("SessionRedirect: got status %d, want 301 to the other server and no session", a.status)
	}
	b.Set(rf.SessionLimit)
	if a := login(); a.status != 503 || !strings.Contains(string(a.body), "RAC0218") {
		t.Errorf("SessionLimit: got status %d, want 503 and RAC0218", a.status)
	}
	b.Set(rf.UnauthorizedNowAndThen(3))
	var codes []int
	for range 6 {
		codes = append(codes, b.system().status)
	}
	if codes[2] != 401 || codes[5] != 401 || codes[0] != 200 || codes[4] != 200 {
		t.Errorf("UnauthorizedNowAndThen(3): got statuses %v, want 401 for every third request and otherwise 200", codes)
	}
}

// TestNothingPanics applies a selection of quirks to every area, and checks that no handler panics or blocks the
// test. BMC.Close reports any panic during cleanup.
func TestNothingPanics(t *testing.T) {
	b := start(t)
	b.client.Timeout = 30 * time.Millisecond
	for _, q := range []rf.Quirk{
		rf.HTMLBody, rf.NullBody, rf.TruncatedJSON, rf.CutHalfway, rf.Megabyte, rf.EndlessBody, rf.HangForever,
		rf.PowerStateNull, rf.UUIDReversed, rf.OffWhenAccepted, rf.NoMembers, rf.MemberNull, rf.RootUUIDIsSystems,
		rf.ChassisPower(nil), rf.MembersRotate(), rf.WithoutForceOff,
	} {
		b.Set(q.At(rf.Everything))
		for _, path := range []string{
			"/", "/redfish", "/redfish/v1/", "/redfish/v1/Systems", "/redfish/v1/Systems/1", "/redfish/v1/Systems/2",
			"/redfish/v1/Systems//", "/redfish/v1/Chassis/1", "/redfish/v1/Managers", "/redfish/v1/SessionService/Sessions/x",
		} {
			b.request("GET", path, "admin", nil)
			b.request("PATCH", path, "", nil)
		}
		b.reset("admin", "On")
	}
}
