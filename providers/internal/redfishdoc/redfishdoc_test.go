package redfishdoc

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/fencing"
)

// TestParsePower checks that only the exact Redfish values map to a power state.
func TestParsePower(t *testing.T) {
	for raw, want := range map[string]fencing.PowerState{
		`"On"`: fencing.On, `"Off"`: fencing.Off, `"PoweringOn"`: fencing.PoweringOn,
		`"PoweringOff"`: fencing.PoweringOff, `"Paused"`: fencing.Suspended, ` "Off" `: fencing.Off, `"\u004fff"`: fencing.Off,

		`null`: 0, `""`: 0, `"off"`: 0, `"OFF"`: 0, `"Off "`: 0, `" Off"`: 0, `"Off\u0000"`: 0, `"Offline"`: 0, `"PowerOff"`: 0,
		`"Powering Off"`: 0, `"Resetting"`: 0, `"Unknown"`: 0, `"Suspended"`: 0, `"SoftOff"`: 0, `"Standby"`: 0, `"0ff"`: 0, `"Оff"`: 0,
		`0`: 0, `1`: 0, `true`: 0, `false`: 0, `["Off"]`: 0, `{"Off":"Off"}`: 0, `{}`: 0, `[]`: 0, `"`: 0, `Off`: 0, ``: 0,
	} {
		got, why := parsePower(json.RawMessage(raw))
		if got != want {
			t.Errorf("%s: got %v, want %v", raw, got, want)
		}
		if (got == fencing.Unknown) == (why == "") {
			t.Errorf("%s: got %v with reason %q, want a reason exactly if the state is Unknown", raw, got, why)
		}
	}
	if got, why := parsePower(nil); got != fencing.Unknown || !strings.Contains(why, "PowerState is missing") {
		t.Errorf("missing: got %v, %q; want Unknown because PowerState is missing", got, why)
	}
}

const testPath = "/redfish/v1/Systems/1"

// document returns a valid ComputerSystem. changes are pairs of a property and its value; the value "-" removes
// the property.
func document(changes ...string) []byte {
	doc := map[string]string{
		"@odata.id": `"/redfish/v1/Systems/1"`, "@odata.type": `"#ComputerSystem.v1_20_0.ComputerSystem"`,
		"PowerState": `"Off"`, "UUID": `"4c4c4544-0035-3410-8050-c6c04f314733"`, "SerialNumber": `"5A41GS3"`,
	}
	for i := 0; i < len(changes); i += 2 {
		if doc[changes[i]] = changes[i+1]; changes[i+1] == "-" {
			delete(doc, changes[i])
		}
	}
	var parts []string
	for k, v := range doc {
		parts = append(parts, fmt.Sprintf("%q:%s", k, v))
	}
	return []byte("{" + strings.Join(parts, ",") + "}")
}

// TestParseSystem covers responses of real BMCs, and malformed ones.
func TestParseSystem(t *testing.T) {
	for _, c := range []struct {
		name   string
		body   []byte
		power  fencing.PowerState
		refuse bool
	}{
		{"good", document(), fencing.Off, false},
		{"slash in the id", document("@odata.id", `"/redfish/v1/Systems/1/"`), fencing.Off, false},
		{"no version in the type", document("@odata.type", `"#ComputerSystem.ComputerSystem"`), fencing.Off, false},
		{"OpenBMC: the property is missing", document("PowerState", "-"), fencing.Unknown, false},
		{"HPE: null", document("PowerState", `null`), fencing.Unknown, false},
		{"HPE: Reset", document("PowerState", `"Reset"`), fencing.PoweringOn, false},
		{"HPE: Unknown", document("PowerState", `"Unknown"`), fencing.Unknown, false},
		{"a name in another case", document("PowerState", "-", "powerState", `"Off"`), fencing.Unknown, false},
		{"N/A for a number", document("MemorySummary", `{"TotalSystemMemoryGiB":"N/A"}`), fencing.Off, false},
		{"wrong types everywhere", document("Status", `7`, "Boot", `[]`, "BootProgress", `"x"`, "Links", `null`, "Actions", `[1]`, "LastResetTime", `12`, "PowerRestorePolicy", `{}`, "Name", `{}`, "ProcessorSummary", `"2"`), fencing.Off, false},
		{"duplicate property", []byte(`{"@odata.id":"/redfish/v1/Systems/1","@odata.type":"#ComputerSystem.ComputerSystem","PowerState":"On","PowerState":"Off"}`), 0, true},
		{"null", []byte("null"), 0, true},
		{"{}", []byte("{}"), 0, true},
		{"[]", []byte("[]"), 0, true},
		{"empty body", nil, 0, true},
		{"text", []byte(`"Off"`), 0, true},
		{"truncated", document()[:60], 0, true},
		{"two documents", append(document(), document()...), 0, true},
		{"the service root", []byte(`{"@odata.id":"/redfish/v1/","@odata.type":"#ServiceRoot.v1_5_0.ServiceRoot","UUID":"4c4c4544-0035-3410-8050-c6c04f314733","PowerState":"Off"}`), 0, true},
		{"the manager", document("@odata.type", `"#Manager.v1_0_0.Manager"`), 0, true},
		{"a chassis", document("@odata.type", `"#Chassis.v1_0_0.Chassis"`), 0, true},
		{"the collection", document("@odata.type", `"#ComputerSystemCollection.ComputerSystemCollection"`), 0, true},
		{"another member", document("@odata.id", `"/redfish/v1/Systems/2"`), 0, true},
		{"a member whose path has the same prefix", document("@odata.id", `"/redfish/v1/Systems/10"`), 0, true},
		{"no id", document("@odata.id", "-"), 0, true},
		{"no type", document("@odata.type", "-"), 0, true},
		{"web page", []byte("<html>PowerState: Off</html>"), 0, true},
	} {
		s, err := ParseSystem(testPath, c.body)
		if (err != nil) != c.refuse || s.Power != c.power {
			t.Errorf("%s: got %v, %v; want %v, rejected=%t", c.name, s.Power, err, c.power, c.refuse)
		}
	}
}

func TestParseIdentity(t *testing.T) {
	for _, c := range []struct {
		name string
		body []byte
		want fencing.IdentityMatch
	}{
		{"unchanged", document(), fencing.IdentityProved},
		{"upper case", document("UUID", `"4C4C4544-0035-3410-8050-C6C04F314733"`), fencing.IdentityProved},
		{"raw", document("UUID", `"44454c4c-3500-1034-8050-c6c04f314733"`), fencing.IdentityProved},
		{"reversed", document("UUID", `"3347314f-c0c6-5080-3410-00354c4c4544"`), fencing.IdentityProved},
		{"serial number differs", document("SerialNumber", `"another"`), fencing.IdentityMismatch},
		{"another machine", document("UUID", `"9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6"`, "SerialNumber", "-"), fencing.IdentityMismatch},
		{"zeros", document("UUID", `"00000000-0000-0000-0000-000000000000"`, "SerialNumber", `""`), fencing.IdentityUnproved},
		{"all F", document("UUID", `"ffffffff-ffff-ffff-ffff-ffffffffffff"`, "SerialNumber", `" "`), fencing.IdentityUnproved},
		{"default", document("UUID", `"03000200-0400-0500-0006-000700080009"`, "SerialNumber", `"To be filled by O.E.M."`), fencing.IdentityUnproved},
		{"missing", document("UUID", "-", "SerialNumber", "-"), fencing.IdentityUnproved},
		{"null", document("UUID", `null`, "SerialNumber", `null`), fencing.IdentityUnproved},
		{"wrong type", document("UUID", `7`, "SerialNumber", `["5A41GS3"]`), fencing.IdentityUnproved},
		{"names in another case", document("UUID", "-", "SerialNumber", "-", "uuid", `"4c4c4544-0035-3410-8050-c6c04f314733"`), fencing.IdentityUnproved},
	} {
		s, err := ParseSystem(testPath, c.body)
		if err != nil {
			t.Fatal(err)
		}
		e := fencing.Expectation{Identity: fencing.Identity{UUID: "4c4c4544-0035-3410-8050-c6c04f314733", Serial: "5A41GS3"}}
		if got, why := e.Match(s.Identity); got != c.want {
			t.Errorf("%s: got %v (%s), want %v", c.name, got, why, c.want)
		}
	}
}

func TestParseHints(t *testing.T) {
	for raw, want := range map[string]string{
		`"2026-05-04T03:02:01Z"`: "2026-05-04T03:02:01Z", `"2026-05-04T03:02:01+02:00"`: "2026-05-04T01:02:01Z",
		`"1970-01-01T00:00:12Z"`: "", `"0000-00-00T00:00:00Z"`: "", `"0001-01-01T00:00:00Z"`: "", `"2000-01-01T00:00:00Z"`: "",
		`""`: "", `null`: "", `1777863721`: "", `"2026-05-04"`: "", `"2026-13-04T03:02:01Z"`: "",
	} {
		s, err := ParseSystem(testPath, document("LastResetTime", raw))
		got := ""
		if !s.Hints.LastReset.IsZero() {
			got = s.Hints.LastReset.Format(time.RFC3339)
		}
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", raw, got, err, want)
		}
	}
	for raw, want := range map[string]fencing.RestorePolicy{
		`"AlwaysOn"`: fencing.RestoreAlwaysOn, `"AlwaysOff"`: fencing.RestoreAlwaysOff, `"LastState"`: fencing.RestoreLastState,
		`"alwaysOn"`: 0, `"Always"`: 0, `null`: 0, `1`: 0, `""`: 0,
	} {
		s, _ := ParseSystem(testPath, document("PowerRestorePolicy", raw, "BootProgress", `{"LastState":"OSRunning"}`))
		if s.Hints.RestorePolicy != want || s.Hints.BootProgress != "OSRunning" {
			t.Errorf("%s: got %v, boot %q; want %v, boot OSRunning", raw, s.Hints.RestorePolicy, s.Hints.BootProgress, want)
		}
	}
}

// TestChassisConflicts checks when a chassis's power state contradicts the system's.
func TestChassisConflicts(t *testing.T) {
	const here = `{"ComputerSystems":[{"@odata.id":"/redfish/v1/Systems/1/"}]}`
	for _, c := range []struct {
		system         fencing.PowerState
		chassis, links string
		conflict       bool
	}{
		{fencing.Off, `"Off"`, here, false},
		{fencing.Off, `"On"`, here, true},
		{fencing.Off, `"On"`, `{}`, false}, // the chassis does not name its system
		{fencing.Off, `"On"`, `{"ComputerSystems":[{"@odata.id":"/redfish/v1/Systems/1"},{}]}`, false},
		{fencing.Off, `"PoweringOff"`, here, true},
		{fencing.Off, `"PoweringOn"`, here, true},
		{fencing.Off, `"Paused"`, here, true},
		{fencing.Off, `null`, here, false},
		{fencing.Off, `"on"`, here, false},
		{fencing.On, `"Off"`, here, true},
		{fencing.On, `"On"`, here, false},
		{fencing.On, `"PoweringOff"`, here, false},
		// An enclosure is on while one of its systems is.
		{fencing.Off, `"On"`, `{"ComputerSystems":[{"@odata.id":"/redfish/v1/Systems/1"},{"@odata.id":"/redfish/v1/Systems/2"}]}`, false},
		{fencing.Off, `"On"`, `{"ComputerSystems":[{"@odata.id":"/redfish/v1/Systems/2"}]}`, false},
	} {
		const path = "/redfish/v1/Chassis/1"
		body := fmt.Sprintf(`{"@odata.id":%q,"@odata.type":"#Chassis.v1_0_0.Chassis","PowerState":%s,"Links":%s}`, path, c.chassis, c.links)
		ch, err := ParseChassis(path, []byte(body))
		if err != nil {
			t.Fatal(err)
		}
		text := ch.Conflict(System{Path: testPath, Power: c.system})
		if (text != "") != c.conflict {
			t.Errorf("system %v, chassis %s, links %s: got conflict %q, want conflict=%t", c.system, c.chassis, c.links, text, c.conflict)
		}
		if c.conflict && (!strings.Contains(text, path) || !strings.Contains(text, testPath)) {
			t.Errorf("got conflict %q, want both paths in it", text)
		}
	}
	if _, err := ParseChassis("/redfish/v1/Chassis/1", document()); !errors.Is(err, ErrWrongResource) {
		t.Errorf("a system instead of a chassis: got %v, want ErrWrongResource", err)
	}
}

func TestParseCollection(t *testing.T) {
	for body, want := range map[string]string{
		`{"Members":[{"@odata.id":"/redfish/v1/Systems/1"}],"Members@odata.count":1}`: "1 [/redfish/v1/Systems/1]",
		`{"Members":[]}`: "-1 []",
		`{"Members":[null,{},{"@odata.id":""},{"@odata.id":"/redfish/v1/"},7,"x"]}`: "-1 [     ]",
		`{"Members":[{"@odata.id":"https://other.invalid/redfish/v1/Systems/1"}]}`:  "-1 []",
		`{"Members":[{"@odata.id":"//other.invalid/redfish/v1/Systems/1"}]}`:        "-1 []",
		`{"Members":[{"@odata.id":"/redfish/v1/../../admin"}]}`:                     "-1 []",
		`{"Members":[{"@odata.id":"/redfish/v1/Systems/1?x=y"}]}`:                   "-1 []",
		`{"Members":null}`: "refused", `{"Members":{}}`: "refused", `{}`: "refused", `null`: "refused", `<html>`: "refused",
		`{"Members":[],"Members@odata.nextLink":"https://other.invalid/redfish/v1/Systems"}`: "refused",
	} {
		c, err := ParsePage([]byte(body))
		got := fmt.Sprint(c.Count, " ", c.Members)
		if err != nil {
			got = "refused"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}

// FuzzParseSystem checks that no response causes a panic, and that Off requires that exact value in a valid
// document. If gofish can decode the document, it must also report Off.
func FuzzParseSystem(f *testing.F) {
	for _, seed := range [][]byte{
		document(), document("PowerState", `null`), document("PowerState", `"PoweringOff"`), document("Links", `{"Chassis":[{"@odata.id":"/redfish/v1/Chassis/1"}]}`),
		document("Actions", `{"#ComputerSystem.Reset":{"target":"/redfish/v1/Systems/1/Actions/ComputerSystem.Reset","ResetType@Redfish.AllowableValues":["On","ForceOff"]}}`),
		[]byte("null"), []byte("{}"), []byte("<html>"), []byte(`{"a":`), []byte(strings.Repeat("[", 20000)), document()[:70],
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = ParsePage(body)
		_, _ = ParseChassis("/redfish/v1/Chassis/1", body)
		_ = ParseActionInfo(body)
		_, _ = ParseError(200, body, strings.TrimSpace)
		s, err := ParseSystem(testPath, body)
		if err != nil {
			if s.Power != fencing.Unknown {
				t.Errorf("got %v with error %v, want Unknown", s.Power, err)
			}
			return
		}
		var doc map[string]any
		if json.Unmarshal(body, &doc) != nil {
			t.Fatal("ParseSystem accepted invalid JSON")
		}
		if s.Power == fencing.Off && doc["PowerState"] != "Off" {
			t.Errorf("got Off for PowerState %v", doc["PowerState"])
		}
		var other redfish.ComputerSystem
		if json.Unmarshal(body, &other) != nil {
			return
		}
		// gofish matches names case-insensitively, so it may read a different property.
		if s.Power == fencing.Off && other.PowerState != redfish.OffPowerState && !caseVariants(doc) {
			t.Errorf("got Off, but gofish reports %q", other.PowerState)
		}
	})
}

// caseVariants reports whether a document has two names that differ only in case.
func caseVariants(doc map[string]any) bool {
	seen := map[string]bool{}
	for k := range doc {
		low := strings.ToLower(strings.ToUpper(k))
		if seen[low] {
			return true
		}
		seen[low] = true
	}
	return false
}

// TestParseUptime checks that the uptime is derived only from two plausible times on the BMC's own clock.
func TestParseUptime(t *testing.T) {
	const path = "/redfish/v1/Managers/bmc"
	for _, c := range []struct {
		reset, now string
		uptime     time.Duration
	}{
		{`"2026-01-01T12:00:00Z"`, `"2026-01-01T12:01:30Z"`, 90 * time.Second},
		{`"2026-01-01T12:00:00+00:00"`, `"2026-01-01T14:00:30+02:00"`, 30 * time.Second},
		{`"1970-01-01T00:00:10Z"`, `"2026-01-01T12:01:30Z"`, 0}, // the clock was set after the reset
		{`"2026-01-01T12:00:00Z"`, `"2026-01-01T11:00:00Z"`, 0},
		{`null`, `"2026-01-01T11:00:00Z"`, 0},
		{`7`, `{}`, 0},
	} {
		body := fmt.Sprintf(`{"@odata.id":%q,"@odata.type":"#Manager.v1_15_0.Manager","LastResetTime":%s,"DateTime":%s}`, path, c.reset, c.now)
		if uptime, err := ParseUptime(path, []byte(body)); err != nil || uptime != c.uptime {
			t.Errorf("%s, %s: got %s, %v; want %s", c.reset, c.now, uptime, err, c.uptime)
		}
	}
	if _, err := ParseUptime(path, []byte(`{"@odata.id":"/redfish/v1/","@odata.type":"#ServiceRoot.v1_11_0.ServiceRoot"}`)); err == nil {
		t.Error("ParseUptime accepted a service root as a manager")
	}
}

// FuzzParsePower checks that only the JSON string "Off" is parsed as Off.
func FuzzParsePower(f *testing.F) {
	for _, s := range []string{`"Off"`, `"PoweringOff"`, `"off"`, `null`, `""`, `0`, `"Off" `, `"\u004fff"`, `["Off"]`, `"Off`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		got, why := parsePower(raw)
		if (got == fencing.Unknown) != (why != "") {
			t.Errorf("%s: got %v with reason %q, want a reason exactly if the state is Unknown", raw, got, why)
		}
		if got == fencing.Off && strings.TrimSpace(string(raw)) != `"Off"` && !strings.Contains(string(raw), `\u`) {
			t.Errorf("%s was parsed as Off", raw)
		}
	})
}

func TestIsType(t *testing.T) {
	for odataType, want := range map[string]bool{
		"#ComputerSystem.v1_20_0.ComputerSystem": true, "#ComputerSystem.ComputerSystem": true, "#ComputerSystem.1.0.1.ComputerSystem": true,
		"ComputerSystem.1.0.0.ComputerSystem": true, "#ComputerSystem.1.0.0": true, "#Cisco_ComputerSystem": true,

		"": false, "#": false, "#Cisco_ComputerSystemCollection": false, "#ComputerSystemCollection.ComputerSystemCollection": false,
		"#ComputerSystem.v1_0_0.Boot": false, "#HpComputerSystemExt.1.1.2.HpComputerSystemExt": false, "#Cisco_Chassis": false,
		"#Chassis.v1_0_0.ComputerSystem": false, "#computersystem.v1_0_0.computersystem": false,
	} {
		if IsType(odataType, "ComputerSystem") != want {
			t.Errorf("IsType(%q) = %t, want %t", odataType, !want, want)
		}
	}
}

// TestIdentityFor covers the choice between a Dell's two serial numbers.
func TestIdentityFor(t *testing.T) {
	const board, tag = "CN0001", "TAG0001"
	for _, c := range []struct {
		vendor              []string
		configured, learned string
		want                string
	}{
		{[]string{"Manufacturer", `"Dell Inc."`}, "", "", board},
		{[]string{"Manufacturer", `"Dell Inc."`}, board, board, board},
		{[]string{"Manufacturer", `"Dell Inc."`}, " tag0001", "", tag},
		{[]string{"Manufacturer", `"DELL"`}, "", tag, tag},
		{[]string{"Oem", `{"Dell":{}}`}, tag, tag, tag},
		{[]string{"Manufacturer", `"Dell Inc."`}, tag, board, ""},
		{[]string{"Manufacturer", `"Dell Inc."`}, board, tag, ""},
		{[]string{"Manufacturer", `"Dell Inc."`}, "OTHER", "", board},
		{[]string{"Manufacturer", `"HPE"`}, tag, "", board},
		{[]string{"Manufacturer", `"Dellwood"`}, tag, "", board},
	} {
		s, err := ParseSystem(testPath, document(append(c.vendor, "SerialNumber", `"`+board+`"`, "SKU", `"`+tag+`"`)...))
		e := fencing.Expectation{Identity: fencing.Identity{Serial: c.configured}, Learned: fencing.Identity{Serial: c.learned}}
		if got := s.IdentityFor(e).Serial; err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v; want %q", c, got, err, c.want)
		}
	}
}
