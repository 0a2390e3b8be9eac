package labfixture

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// Fault is a defect of a Redfish BMC, with the outcome of a reading by the redfish driver and by the bmc driver.
type Fault struct {
	Name         string
	Quirk        rf.Quirk
	Redfish, BMC Outcome
}

// Outcome is how a reading fails. The zero value means that the driver tolerates the fault.
type Outcome struct {
	Kind fencing.FailureKind
	// Text is a part of the failure's message.
	Text string
}

// Faults lists the faults that both drivers are tested with.
var Faults = []Fault{
	{"web page", rf.HTMLBody, Outcome{fencing.Malformed, "web page"}, Outcome{fencing.Malformed, "web page"}},
	{"web page for the login", rf.HTMLBody.At(rf.AreaSessions), Outcome{fencing.Malformed, "X-Auth-Token"}, Outcome{fencing.Unauthorized, "not authenticated"}},
	{"web page for the root", rf.HTMLBody.At(rf.AreaRoot), Outcome{fencing.Malformed, "web page"}, Outcome{fencing.Malformed, "web page"}},
	{"web page for the collection", rf.HTMLBody.At(rf.AreaCollection), Outcome{fencing.Malformed, "web page"}, Outcome{fencing.Malformed, "web page"}},
	{"null", rf.NullBody, Outcome{fencing.Malformed, "not an object"}, Outcome{fencing.Malformed, "expected a JSON object"}},
	{"null for the root", rf.NullBody.At(rf.AreaRoot), Outcome{fencing.Malformed, "not an object"}, Outcome{fencing.Malformed, "expected a JSON object"}},
	{"null for the collection", rf.NullBody.At(rf.AreaCollection), Outcome{fencing.Malformed, "not an object"}, Outcome{fencing.Malformed, "expected a JSON object"}},
	{"empty body", rf.EmptyBody, Outcome{fencing.Malformed, "is empty"}, Outcome{fencing.Malformed, "expected a JSON object"}},
	{"empty object", rf.EmptyObject, Outcome{fencing.Malformed, "@odata.id"}, Outcome{fencing.Malformed, `""`}},
	{"truncated JSON", rf.TruncatedJSON, Outcome{fencing.Malformed, "truncated JSON"}, Outcome{fencing.Malformed, "the reading is inconclusive"}},
	{"connection closed halfway", rf.CutHalfway, Outcome{fencing.Failed, "closed the connection"}, Outcome{fencing.Failed, "closed the connection"}},
	{"connection closed immediately", rf.CutAtOnce, Outcome{fencing.Failed, "closed the connection"}, Outcome{fencing.Failed, "closed the connection"}},
	{"dies after the login", rf.CutAtOnce.At(rf.AreaCollection | rf.AreaSystem), Outcome{fencing.Failed, "closed the connection"}, Outcome{fencing.Failed, "closed the connection"}},
	{"one megabyte", rf.Megabyte, Outcome{fencing.Malformed, "too long"}, Outcome{fencing.Malformed, "too long"}},
	{"endless body", rf.EndlessBody, Outcome{fencing.Malformed, "too long"}, Outcome{fencing.Malformed, "too long"}},
	{"endless root", rf.EndlessBody.At(rf.AreaRoot), Outcome{fencing.Malformed, "too long"}, Outcome{fencing.Malformed, "too long"}},
	{"hangs", rf.HangForever, Outcome{fencing.TimedOut, "within the deadline"}, Outcome{fencing.TimedOut, "no complete response"}},
	{"hangs after the login", rf.HangForever.At(rf.AreaSystem), Outcome{fencing.TimedOut, "within the deadline"}, Outcome{fencing.TimedOut, "no complete response"}},
	{"hangs during the login", rf.HangForever.At(rf.AreaSessions), Outcome{fencing.TimedOut, "login"}, Outcome{fencing.TimedOut, "no complete response"}},
	{"slow", rf.Slow(time.Minute), Outcome{fencing.TimedOut, "within the deadline"}, Outcome{fencing.TimedOut, "no complete response"}},
	{"401", rf.Unauthorized, Outcome{fencing.Unauthorized, "name and password"}, Outcome{fencing.Unauthorized, "name and password"}},
	{"401 in the session", rf.Unauthorized.At(rf.AreaSystem), Outcome{fencing.Unauthorized, "HTTP 401"}, Outcome{fencing.Unauthorized, "name and password"}},
	{"403", rf.Forbidden, Outcome{fencing.Forbidden, "privilege"}, Outcome{fencing.Forbidden, "privilege"}},
	{"404", rf.NotFound, Outcome{fencing.NotFound, "inventory"}, Outcome{fencing.NotFound, "inventory"}},
	{"404 for the login", rf.NotFound.At(rf.AreaSessions), Outcome{fencing.NotFound, "login"}, Outcome{fencing.NotFound, "login"}},
	{"500", rf.InternalError, Outcome{fencing.Failed, "HTTP 500"}, Outcome{fencing.Failed, "HTTP 500"}},
	{"503", rf.Unavailable(30 * time.Second), Outcome{fencing.Busy, "later"}, Outcome{fencing.Busy, "later"}},
	{"iLO not ready", rf.HPENotReady, Outcome{fencing.Busy, "ResourceNotReadyRetry"}, Outcome{fencing.Busy, "ResourceNotReadyRetry"}},
	{"iDRAC not ready", rf.IDRACNotReady, Outcome{fencing.Busy, "SWC0700"}, Outcome{fencing.Busy, "SWC0700"}},
	{"session limit", rf.SessionLimit, Outcome{fencing.Busy, "RAC0218"}, Outcome{fencing.Busy, "RAC0218"}},
	{"redirect to another host", rf.Redirect(302, "https://other.invalid"), Outcome{fencing.Failed, "other.invalid"}, Outcome{fencing.Failed, "HTTP 302"}},
	{"permanent redirect", rf.Redirect(308, "https://other.invalid"), Outcome{fencing.Failed, "does not send credentials to another endpoint"}, Outcome{fencing.Failed, "HTTP 308"}},
	{"login redirected by 301", rf.SessionRedirect(301, "https://other.invalid"), Outcome{fencing.Failed, "other.invalid"}, Outcome{fencing.Failed, "HTTP 301"}},
	{"login redirected by 307", rf.SessionRedirect(307, "https://other.invalid"), Outcome{fencing.Failed, "other.invalid"}, Outcome{fencing.Failed, "HTTP 307"}},
	{"state null", rf.PowerStateNull, Outcome{fencing.Malformed, "null"}, Outcome{fencing.Malformed, `""`}},
	{"state missing", rf.PowerStateMissing, Outcome{fencing.Malformed, "PowerState is missing"}, Outcome{fencing.Malformed, `""`}},
	{"state Unknown", rf.PowerStateText("Unknown"), Outcome{fencing.Malformed, `"Unknown"`}, Outcome{fencing.Malformed, `"Unknown"`}},
	{"state off", rf.PowerStateText("off"), Outcome{fencing.Malformed, `"off"`}, Outcome{fencing.Malformed, `"off"`}},
	{"state a number", rf.PowerStateValue(0), Outcome{fencing.Malformed, "not a string"}, Outcome{fencing.Malformed, "the reading is inconclusive"}},
	{"N/A for a number", rf.NotANumber, Outcome{}, Outcome{fencing.Malformed, "the reading is inconclusive"}},
	{"state an object", rf.PowerStateValue(map[string]any{"PowerState": "Off"}), Outcome{fencing.Malformed, "not a string"}, Outcome{fencing.Malformed, "the reading is inconclusive"}},
	{"root without systems", rf.RootWithoutSystems, Outcome{fencing.NotFound, "has no Systems link"}, Outcome{fencing.Failed, "no matching redfish system"}},
	{"no members", rf.NoMembers, Outcome{fencing.Malformed, "no Members"}, Outcome{fencing.Failed, "no matching redfish system"}},
	{"no system", rf.EmptyCollection, Outcome{fencing.NotFound, "no system"}, Outcome{fencing.Failed, "no matching redfish system"}},
	{"member null", rf.MemberNull, Outcome{fencing.Malformed, "not a link"}, Outcome{fencing.Malformed, ""}},
	{"member {}", rf.MemberEmpty, Outcome{fencing.Malformed, "not a link"}, Outcome{fencing.Malformed, ""}},
	{"member without id", rf.MemberEmptyID, Outcome{fencing.Malformed, "not a link"}, Outcome{fencing.Malformed, ""}},
	{"member is the root", rf.MemberIsRoot, Outcome{fencing.Malformed, "not a link"}, Outcome{fencing.Malformed, ""}},
	{"another type", rf.WrongODataType, Outcome{fencing.Malformed, "#Chassis"}, Outcome{fencing.Malformed, "#Chassis"}},
	{"another path", rf.WrongODataID, Outcome{fencing.Malformed, "another"}, Outcome{fencing.Malformed, "another"}},
}
