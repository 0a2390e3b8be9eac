package redfishdoc_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/capture"
	"github.com/nodefence/nodefence/providers/redfish"
)

// These tests replay variations of an ordinary BMC to both drivers that use this package.

const (
	systems     = "/redfish/v1/Systems"
	ours, twin  = systems + "/1", systems + "/2"
	uuid, other = "4a9d2c1e-77b0-4e35-9c18-0d6f5b3a2e91", "7c1e5a90-3b2d-4f68-a4c7-91d0e6b85f23"
	login       = "POST /redfish/v1/SessionService/Sessions"
)

type (
	props   = map[string]any
	answers = map[string]capture.Answer
)

func body(p props) capture.Answer {
	b, err := json.Marshal(p)
	if err != nil {
		panic(err)
	}
	return capture.Answer{Body: b}
}

// system returns a ComputerSystem that is off and has no Name, with the given changes.
func system(path string, changes props) capture.Answer {
	p := props{
		"@odata.id": path, "@odata.type": "#ComputerSystem.v1_5_0.ComputerSystem", "PowerState": "Off",
		"Actions": props{"#ComputerSystem.Reset": props{"target": path + "/Actions/ComputerSystem.Reset"}},
	}
	maps.Copy(p, changes)
	return body(p)
}

func members(paths ...string) capture.Answer {
	var links []props
	for _, p := range paths {
		links = append(links, props{"@odata.id": p})
	}
	return body(props{"Members": links})
}

// replay takes a reading and attempts a power-off. It returns the result and the commands sent.
func replay(t *testing.T, driver, path string, expected capture.Expected, changes answers) (capture.Played, []string) {
	t.Helper()
	c, err := capture.Load("../../redfish/testdata/captures/ordinary.json")
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(c.Answers, changes)
	c.Driver, c.System, c.Expected = driver, path, &expected
	if driver == "bmc" {
		c.Options = []byte(`{"drivers":["gofish"]}`)
	}
	p, err := capture.Play(t.Context(), c, providers.Registry{"redfish": redfish.New, "bmc": bmc.New})
	if err != nil {
		t.Fatal(err)
	}
	return p, slices.DeleteFunc(slices.Clone(p.Asked), func(r string) bool { return !strings.HasPrefix(r, "POST ") || r == login })
}

func describe(p capture.Played) string {
	return fmt.Sprintf("%v, %v (%s); failure %q; power-off: %v", p.Reading.Power, p.Match, p.MatchWhy, p.Reading.Failure.Message, p.PowerOff)
}

func TestSharedIdentityProvesNothing(t *testing.T) {
	dell := func(serial, tag string) props {
		return props{"Manufacturer": "Dell Inc.", "SerialNumber": serial, "SKU": tag}
	}
	bySerial, byUUID, byBoth := capture.Expected{Serial: "S1"}, capture.Expected{UUID: uuid}, capture.Expected{UUID: uuid, Serial: "S1"}
	serial, both := props{"SerialNumber": "S1"}, props{"SerialNumber": "S1", "UUID": uuid}
	for name, c := range map[string]struct {
		ours     props
		twin     capture.Answer
		expected capture.Expected
		proved   bool
	}{
		"serial":                       {serial, system(twin, serial), bySerial, false},
		"serial in another case":       {serial, system(twin, props{"SerialNumber": "s1 "}), bySerial, false},
		"serial, twin has a UUID":      {serial, system(twin, props{"SerialNumber": "S1", "UUID": other}), byBoth, false},
		"UUID":                         {props{"UUID": uuid}, system(twin, props{"UUID": uuid}), byUUID, false},
		"UUID in another byte order":   {props{"UUID": uuid}, system(twin, props{"UUID": "1E2C9D4A-B077-354E-9C18-0D6F5B3A2E91"}), byUUID, false},
		"both":                         {both, system(twin, both), byBoth, false},
		"service tag":                  {dell("CN1", "S1"), system(twin, dell("CN2", "S1")), bySerial, false},
		"serial is the twin's tag":     {serial, system(twin, dell("CN2", "S1")), bySerial, false},
		"twin is unreadable":           {serial, capture.Answer{Status: 503}, bySerial, false},
		"twin reports another path":    {serial, system(ours, serial), bySerial, false},
		"twin has an unknown type":     {serial, system(twin, props{"SerialNumber": "S1", "@odata.type": "#AcmeSystem"}), bySerial, false},
		"serial shared, UUID distinct": {both, system(twin, serial), byBoth, true},
		"UUID shared, serial distinct": {both, system(twin, props{"UUID": uuid}), byBoth, true},
		"serial shared, tag distinct":  {dell("CN1", "S1"), system(twin, dell("CN1", "S2")), bySerial, true},
		"nothing shared":               {serial, system(twin, props{"SerialNumber": "S2"}), bySerial, true},
	} {
		t.Run(name, func(t *testing.T) {
			changes := answers{"GET " + systems: members(twin, ours), "GET " + ours: system(ours, c.ours), "GET " + twin: c.twin}
			for _, path := range []string{"", ours} {
				p, sent := replay(t, "redfish", path, c.expected, changes)
				if (p.Match == fencing.IdentityProved) != c.proved || (len(sent) == 1) != c.proved || p.Match == fencing.IdentityMismatch {
					t.Errorf("system %q: got %s; sent %q; want proved=%t, and a command only if proved", path, describe(p), sent, c.proved)
				}
			}
			if p, sent := replay(t, "bmc", "", c.expected, changes); p.Reading.Power != fencing.Unknown || len(sent) > 0 {
				t.Errorf("bmc: got %s; sent %q; want Unknown and no command", describe(p), sent)
			}
		})
	}
}

// TestConfiguredSystemWithoutCollection checks that a serial number counts only if the BMC shows
// that no other system has it, and that a mismatch always counts.
func TestConfiguredSystemWithoutCollection(t *testing.T) {
	for _, c := range []struct {
		status   int
		expected capture.Expected
		want     fencing.IdentityMatch
	}{
		{404, capture.Expected{Serial: "NF0001"}, fencing.IdentityProved},
		{503, capture.Expected{Serial: "NF0001"}, fencing.IdentityUnproved},
		{403, capture.Expected{Serial: "NF0001", UUID: uuid}, fencing.IdentityProved},
		{503, capture.Expected{Serial: "OTHER", UUID: uuid}, fencing.IdentityMismatch},
	} {
		if p, _ := replay(t, "redfish", ours, c.expected, answers{"GET " + systems: {Status: c.status}}); p.Match != c.want || p.Reading.Power != fencing.Off {
			t.Errorf("%+v: got %s, want Off with identity %v", c, describe(p), c.want)
		}
	}
}

func TestMembersThatAreNotSystems(t *testing.T) {
	const log = ours + "/LogServices/Log"
	typed := func(path, kind string) capture.Answer {
		return body(props{"@odata.id": path, "@odata.type": "#" + kind + ".v1_0_0." + kind, "PowerState": "On", "SerialNumber": "NF0001"})
	}
	for name, c := range map[string]struct {
		path   string
		answer capture.Answer
	}{
		"log":                    {log, typed(log, "LogService")},
		"log with an error":      {log, capture.Answer{Status: 503}},
		"log without permission": {log, capture.Answer{Status: 401}},
		"log without a response": {log, capture.Answer{Silent: true}},
		"log as a web page":      {log, capture.Answer{Text: "<html>"}},
		"missing manager":        {"/redfish/v1/Managers/1", capture.Answer{Status: 404}},
		"chassis as a system":    {twin, typed(twin, "Chassis")},
		"the system again":       {ours + "/", system(ours, props{"SerialNumber": "NF0001"})},
	} {
		for _, driver := range []string{"redfish", "bmc"} {
			t.Run(name+"/"+driver, func(t *testing.T) {
				t.Parallel()
				p, _ := replay(t, driver, "", capture.Expected{Serial: "NF0001"}, answers{"GET " + systems: members(c.path, ours), "GET " + c.path: c.answer})
				if p.Reading.Power != fencing.Off || p.Match != fencing.IdentityProved {
					t.Errorf("got %s, want Off with a proved identity", describe(p))
				}
			})
		}
	}
}

func TestUnclearIsNeverOff(t *testing.T) {
	const blade1, blade2 = systems + "/Rack/Blade1", systems + "/Rack/Blade2"
	serial := props{"SerialNumber": "NF0001"}
	for name, changes := range map[string]answers{
		"a chassis in the system's place": {"GET " + ours: system(ours, props{"@odata.type": "#Cisco_Chassis"})},
		"another system in its place":     {"GET " + ours: system(twin, nil)},
		"Power contradicts PowerState":    {"GET " + ours: system(ours, props{"Power": "On"})},
		"only Power":                      {"GET " + ours: system(ours, props{"Power": "Off", "PowerState": nil})},
		"PowerState in two spellings":     {"GET " + ours: system(ours, props{"PowerState": "On", "powerState": "Off"})},
		"sleeping":                        {"GET " + ours: system(ours, props{"PowerState": "Sleeping"})},
		"an incomplete collection":        {"GET " + systems: body(props{"Members": []props{{"@odata.id": ours}}, "Members@odata.count": 2})},
		"a twin at an unusual path":       {"GET " + systems: members(blade1, ours), "GET " + blade1: system(blade1, serial)},
		"an unreadable twin, own layout":  {"GET " + systems: members(blade1, blade2), "GET " + blade1: {Status: 503}, "GET " + blade2: system(blade2, serial)},
	} {
		for _, driver := range []string{"redfish", "bmc"} {
			if p, _ := replay(t, driver, "", capture.Expected{Serial: "NF0001"}, changes); p.Reading.Power == fencing.Off {
				t.Errorf("%s, %s: got %s, want anything but Off", name, driver, describe(p))
			}
		}
	}
}

func TestOlderSpellingsOfReset(t *testing.T) {
	const spaced, target = systems + "/Default string", "/Actions/System.Reset"
	for name, c := range map[string]struct {
		path, action string
		reset        props
		sent         bool
	}{
		"Cisco":                     {ours, "#System.Reset", props{"Target": ours + target}, true},
		"draft annotation":          {ours, "#ComputerSystem.Reset", props{"target": ours + target, "ResetType@DMTF.AllowableValues": []string{"ForceOff"}}, true},
		"a space in the path":       {spaced, "#ComputerSystem.Reset", props{"target": spaced + target}, true},
		"draft without ForceOff":    {ours, "#ComputerSystem.Reset", props{"target": ours + target, "ResetType@DMTF.AllowableValues": []string{"On"}}, false},
		"Cisco, another's target":   {ours, "#System.Reset", props{"Target": twin + target}, false},
		"another system's target":   {ours, "#ComputerSystem.Reset", props{"target": twin + target}, false},
		"the BMC's own reset alone": {ours, "#Manager.Reset", props{"target": ours + target}, false},
	} {
		path := strings.ReplaceAll(c.path, " ", "%20")
		changes := answers{
			"GET " + systems: members(c.path), "POST " + path + target: {Status: 204},
			"GET " + path: system(c.path, props{"PowerState": "On", "SerialNumber": "S1", "Actions": props{c.action: c.reset}}),
		}
		for _, driver := range []string{"redfish", "bmc"} {
			p, sent := replay(t, driver, "", capture.Expected{Serial: "S1"}, changes)
			if p.Reading.Power != fencing.On || (p.PowerOff == nil) != c.sent || (len(sent) > 0) != c.sent {
				t.Errorf("%s, %s: got %s; sent %q; want On and sent=%t", name, driver, describe(p), sent, c.sent)
			}
		}
	}
}

func TestAdviceWithoutSessions(t *testing.T) {
	bareRoot := body(props{"@odata.type": "#ServiceRoot.v1_0_0.ServiceRoot", "Systems": props{"@odata.id": systems}})
	for name, c := range map[string]struct {
		changes answers
		advised bool
	}{
		"404":                {answers{login: {Status: 404}}, true},
		"405":                {answers{login: {Status: 405}}, true},
		"501":                {answers{login: {Status: 501}}, true},
		"401, none listed":   {answers{login: {Status: 401}, "GET /redfish/v1": bareRoot}, true},
		"400, none listed":   {answers{login: {Status: 400}, "GET /redfish/v1": bareRoot}, true},
		"a wrong password":   {answers{login: {Status: 401}}, false},
		"a busy BMC":         {answers{login: {Status: 503}}, false},
		"no Redfish service": {answers{"GET /redfish/v1": {Status: 404}}, false},
	} {
		for _, driver := range []string{"redfish", "bmc"} {
			p, _ := replay(t, driver, "", capture.Expected{}, c.changes)
			if driver == "redfish" && strings.HasSuffix(name, "none listed") {
				if p.Reading.Failed() {
					t.Errorf("%s, %s: got %s, want a reading with basic authentication", name, driver, describe(p))
				}
			} else if !p.Reading.Failed() || strings.Contains(p.Reading.Failure.Message, "options: {basicAuth: true}") != c.advised {
				t.Errorf("%s, %s: got %s, want a failure (advising basicAuth: %t)", name, driver, describe(p), c.advised)
			}
		}
	}
	if p, _ := replay(t, "redfish", "", capture.Expected{}, answers{"GET /redfish/v1": {Status: 401}}); !strings.Contains(p.Reading.Failure.Message, "set basicAuth") {
		t.Errorf("a protected service root: got %s, want the advice to set basicAuth", describe(p))
	}
}

// TestMalformedSchemaVersion checks that a type is recognized regardless of the version between its two names. An
// unrecognized chassis could not contradict a false Off.
func TestMalformedSchemaVersion(t *testing.T) {
	const chassis = "/redfish/v1/Chassis/1"
	for _, version := range []string{"V1_0_0", "v1_4_0a", "v1-5-0", "vX_Y_Z", ""} {
		typeOf := func(kind string) string { return "#" + kind + "." + version + "." + kind }
		p, _ := replay(t, "redfish", "", capture.Expected{}, answers{
			"GET /redfish/v1": body(props{"@odata.type": "#ServiceRoot." + version, "Systems": props{"@odata.id": systems}}),
			"GET " + ours:     system(ours, props{"@odata.type": typeOf("ComputerSystem"), "Links": props{"Chassis": []string{chassis}}}),
			"GET " + chassis:  body(props{"@odata.id": chassis, "@odata.type": typeOf("Chassis"), "PowerState": "On", "Links": props{"ComputerSystems": []string{ours}}}),
		})
		if p.Reading.Failed() || p.Reading.Hints.Conflict == "" {
			t.Errorf("%q: got %s, want a conflict with the chassis", version, describe(p))
		}
	}
}

// TestEchoedPasswordIsNotTruncated checks that no part of a password survives in a long error message.
func TestEchoedPasswordIsNotTruncated(t *testing.T) {
	for _, password := range []string{"cAnArY-0123456789-0123456789", "cAnArY  with\tspaces"} {
		for _, padding := range []int{0, 45, 105, 240} {
			text := strings.Repeat("x", padding) + password
			srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusBadRequest)
				_, _ = w.Write(body(props{"error": props{"code": text, "message": text}}).Body)
			}))
			for options, factory := range map[string]providers.Factory{`{}`: redfish.New, `{"drivers":["gofish"]}`: bmc.New} {
				d, err := factory(providers.Settings{TLS: providers.TLS{Insecure: true}, Options: []byte(options), Now: time.Now})
				if err != nil {
					t.Fatal(err)
				}
				r := d.Read(t.Context(), providers.Machine{Address: srv.URL, Credentials: providers.Credentials{Username: "fencer", Password: password}})
				if !strings.Contains(r.Failure.Message, "HTTP 400") || strings.Contains(r.Failure.Message, "cAnArY") {
					t.Errorf("%s: got %s, want HTTP 400 without the password", r.Driver, r.Failure.Message)
				}
			}
			srv.Close()
		}
	}
}

// TestILOMessageID covers iLO 4, which spells MessageId as MessageID and rejects a password with status 400.
func TestILOMessageID(t *testing.T) {
	rejection := body(props{"error": props{"code": "iLO.0.10.ExtendedInfo", "@Message.ExtendedInfo": []props{{"MessageID": "iLO.0.10.UnauthorizedLoginAttempt"}}}})
	rejection.Status = http.StatusBadRequest
	for _, driver := range []string{"redfish", "bmc"} {
		p, _ := replay(t, driver, "", capture.Expected{}, answers{login: rejection})
		if f := p.Reading.Failure; f.Kind != fencing.Unauthorized || !strings.Contains(f.Message, "UnauthorizedLoginAttempt") {
			t.Errorf("%s: got %s, want Unauthorized with the message ID", driver, describe(p))
		}
	}
}

// TestSystemAlias covers sushy-tools, which redirects a system's name to the path with its UUID.
func TestSystemAlias(t *testing.T) {
	const alias = systems + "/node-1"
	p, _ := replay(t, "redfish", alias, capture.Expected{}, answers{"GET " + alias: {Status: http.StatusFound, Header: map[string]string{"Location": ours}}})
	if got := p.Reading.Failure.Message; !strings.Contains(got, ours) || !strings.Contains(got, "not an alias") {
		t.Errorf("got %s, want a failure that advises %s", describe(p), ours)
	}
}
