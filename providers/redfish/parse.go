package redfish

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

const serviceRoot = redfishapi.Root

// system is what counts of a ComputerSystem.
type system struct {
	path  string
	power fencing.PowerState
	// powerFault says why power is Unknown, in words.
	powerFault string
	identity   fencing.Identity
	// maker is its Manufacturer.
	manufacturer string
	hints        fencing.Hints
	// raw is the part of the document that counted.
	raw string
	// chassis are the paths of the chassis that it says it is in.
	chassis []string
	// seen are those that were read.
	seen []chassis
	// managers are the paths of those that speak for it: its BMC.
	managers []string
	reset    resetAction
	// etag is that of the document, which some endpoints want back with each action.
	etag                string
	askedAt, answeredAt time.Time
}

// resetAction is how a system may be reset.
type resetAction struct {
	target string
	// allowed are the values it takes; nil when it does not say.
	allowed []string
	// info is the path of its ActionInfo, where it may say so instead.
	info string
}

// errNotSystem: the document is something else than the ComputerSystem that was
// asked for.
var errNotSystem = errors.New("it is not the requested ComputerSystem")

// parsePower reads a PowerState. raw is nil when the property is missing. The text
// says why the result is Unknown.
func parsePower(raw json.RawMessage) (fencing.PowerState, string) {
	if raw == nil {
		return fencing.Unknown, "PowerState is missing"
	}
	var word string
	switch err := json.Unmarshal(raw, &word); {
	case err != nil:
		return fencing.Unknown, "PowerState is not a string: " + clip(string(raw), 40)
	case string(bytes.TrimSpace(raw)) == "null":
		return fencing.Unknown, "PowerState is null: the BMC does not currently know it"
	}
	if power := redfishapi.PowerState(word); power != fencing.Unknown {
		return power, ""
	}
	return fencing.Unknown, fmt.Sprintf("PowerState is %q, which is not defined in the Redfish schema", clip(word, 40))
}

// parseSystem reads the answer to a GET of path. The document must say that it
// is a ComputerSystem and that it lives there: a service root, a chassis or
// another member in its place is an error. Properties that do not count are not
// looked at, so their values may be wrong in any way.
func parseSystem(path string, body []byte) (system, error) {
	doc, err := resource(path, body, "ComputerSystem", errNotSystem)
	if err != nil {
		return system{}, err
	}
	s := system{
		path:         path,
		identity:     fencing.Identity{UUID: providers.OwnUUID(word(doc["UUID"])), Serial: word(doc["SerialNumber"])},
		manufacturer: word(doc["Manufacturer"]),
		hints: fencing.Hints{
			LastReset:     parseLastReset(doc["LastResetTime"]),
			BootProgress:  word(member(doc["BootProgress"], "LastState")),
			RestorePolicy: parseRestorePolicy(doc["PowerRestorePolicy"]),
		},
		chassis:  links(member(doc["Links"], "Chassis")),
		managers: links(member(doc["Links"], "ManagedBy")),
		reset:    parseReset(member(doc["Actions"], "#ComputerSystem.Reset")),
		etag:     word(doc["@odata.etag"]),
	}
	s.power, s.powerFault = parsePower(doc["PowerState"])
	s.raw = rawOf(path, doc, "PowerState", "UUID", "SerialNumber", "LastResetTime", "PowerRestorePolicy")
	return s, nil
}

// resource reads a document and checks that it is of a type and lives at path.
// wrong is what the error wraps when it is another one.
func resource(path string, body []byte, kind string, wrong error) (map[string]json.RawMessage, error) {
	doc, err := object(body)
	if err != nil {
		return nil, err
	}
	if id := word(doc["@odata.id"]); !redfishapi.SamePath(id, path) {
		return nil, fmt.Errorf("%w: its @odata.id is %q", wrong, id)
	}
	if t := word(doc["@odata.type"]); !strings.HasPrefix(t, "#"+kind+".") || !strings.HasSuffix(t, "."+kind) {
		return nil, fmt.Errorf("%w: its @odata.type is %q", wrong, t)
	}
	return doc, nil
}

// parseLastReset takes a date and time that can be meant. LastResetTime came
// into the schema in 2020: what is before the first Redfish, of 2015, is a clock
// that nobody has set, or no date at all.
func parseLastReset(raw json.RawMessage) time.Time {
	at, err := time.Parse(time.RFC3339, word(raw))
	if err != nil || at.Year() < 2015 {
		return time.Time{}
	}
	return at.UTC()
}

func parseRestorePolicy(raw json.RawMessage) fencing.RestorePolicy {
	switch redfish.PowerRestorePolicyTypes(word(raw)) {
	case redfish.AlwaysOnPowerRestorePolicyTypes:
		return fencing.RestoreAlwaysOn
	case redfish.AlwaysOffPowerRestorePolicyTypes:
		return fencing.RestoreAlwaysOff
	case redfish.LastStatePowerRestorePolicyTypes:
		return fencing.RestoreLastState
	}
	return fencing.RestoreUnknown
}

// own tells whether the action is that of the system at path: another's would switch
// another machine.
func (a resetAction) own(path string) bool {
	target, ok := redfishapi.LocalPath(a.target)
	return ok && strings.HasPrefix(target, strings.TrimSuffix(path, "/")+"/")
}

// parseReset reads the action. Its target may be a URL with the endpoint's own idea of its
// name (DSP0266, Actions property): the path counts, and the host is the configured one.
func parseReset(raw json.RawMessage) resetAction {
	a := resetAction{target: word(member(raw, "target"))}
	if u, err := url.Parse(a.target); err == nil && u.Scheme == "https" && u.RawQuery == "" {
		a.target = u.EscapedPath()
	}
	a.info, _ = redfishapi.LocalPath(word(member(raw, "@Redfish.ActionInfo")))
	a.allowed = words(member(raw, "ResetType@Redfish.AllowableValues"))
	return a
}

// parseActionInfo gives the values that an ActionInfo allows for ResetType; nil
// when it does not say.
func parseActionInfo(body []byte) []string {
	doc, err := object(body)
	if err != nil {
		return nil
	}
	for _, p := range list(doc["Parameters"]) {
		if word(member(p, "Name")) == "ResetType" {
			return words(member(p, "AllowableValues"))
		}
	}
	return nil
}

// chassis is what counts of a Chassis.
type chassis struct {
	path  string
	power fencing.PowerState
	// word is its PowerState as it stands.
	word string
	// systems are the paths of the systems that it says it holds, an empty one for each that is no
	// link.
	systems []string
	// kind is its @odata.type, and manager the first that speaks for it.
	kind, manager string
}

var errNotChassis = errors.New("it is not the requested Chassis")

func parseChassis(path string, body []byte) (chassis, error) {
	doc, err := resource(path, body, "Chassis", errNotChassis)
	if err != nil {
		return chassis{}, err
	}
	c := chassis{path: path, kind: word(doc["@odata.type"]), word: word(doc["PowerState"]), systems: paths(list(member(doc["Links"], "ComputerSystems")))}
	c.power, _ = parsePower(doc["PowerState"])
	if managers := links(member(doc["Links"], "ManagedBy")); len(managers) > 0 {
		c.manager = managers[0]
	}
	return c, nil
}

// holdsOnly tells whether a chassis names this system and no other. An enclosure is on
// while any of its systems is, whether it names them or not.
func (c chassis) containsOnly(s system) bool {
	return len(c.systems) == 1 && redfishapi.SamePath(c.systems[0], s.path)
}

// disagrees is the text of Hints.Conflict when a chassis says otherwise than the only
// system in it.
func (c chassis) conflictWith(s system) string {
	if !c.containsOnly(s) {
		return ""
	}
	against := false
	switch s.power {
	case fencing.Off:
		against = c.power != fencing.Off && c.power != fencing.Unknown
	case fencing.On:
		against = c.power == fencing.Off
	}
	if !against {
		return ""
	}
	return fmt.Sprintf("the system %s reports %s, but its chassis %s reports %s; check the machine, and set ignoreChassis if this chassis always reports that", s.path, s.power, c.path, clip(c.word, 20))
}

// onlyChassisOn tells whether all that stands against the system's Off are chassis that say On.
func (s system) onlyChassisOn() bool {
	return !slices.ContainsFunc(s.seen, func(c chassis) bool { return c.conflictWith(s) != "" && c.power != fencing.On })
}

var errNotManager = errors.New("it is not the requested Manager")

// parseAwake gives for how long a Manager has been running, by its own clock; zero when it does not say, or
// its clock was set since.
func parseUptime(path string, body []byte) (time.Duration, error) {
	doc, err := resource(path, body, "Manager", errNotManager)
	if err != nil {
		return 0, err
	}
	reset := parseLastReset(doc["LastResetTime"])
	now := parseLastReset(doc["DateTime"])
	if reset.IsZero() || now.Before(reset) {
		return 0, nil
	}
	return now.Sub(reset), nil
}

// rootLinks are the places that a service root names.
type rootLinks struct{ systems, sessions, accounts string }

// parseRoot reads a service root. A missing Systems is left to the caller: a
// configured path does without. A missing Sessions is where the specification
// has it.
func parseRoot(body []byte) (rootLinks, error) {
	doc, err := object(body)
	if err != nil {
		return rootLinks{}, err
	}
	if t := word(doc["@odata.type"]); !strings.HasPrefix(t, "#ServiceRoot.") {
		return rootLinks{}, fmt.Errorf("it is not a Redfish service root: its @odata.type is %q", t)
	}
	r := rootLinks{sessions: serviceRoot + "SessionService/Sessions"}
	r.systems, _ = redfishapi.LocalPath(word(member(doc["Systems"], "@odata.id")))
	r.accounts, _ = redfishapi.LocalPath(word(member(doc["AccountService"], "@odata.id")))
	if p, ok := redfishapi.LocalPath(word(member(member(doc["Links"], "Sessions"), "@odata.id"))); ok {
		r.sessions = p
	}
	return r, nil
}

// collection is one page of a resource collection.
type collection struct {
	// members has an empty string for each that is no link to a resource.
	members []string
	// count is what it says of itself; -1 when it does not.
	count int
	// next is the path of the next page, or empty.
	next string
}

func parseCollection(body []byte) (collection, error) {
	doc, err := object(body)
	if err != nil {
		return collection{}, err
	}
	raw := doc["Members"]
	var members []json.RawMessage
	if err := json.Unmarshal(raw, &members); err != nil || members == nil {
		return collection{}, errors.New("it is not a collection: it has no Members")
	}
	c := collection{count: -1, members: paths(members)}
	if n, ok := doc["Members@odata.count"]; ok && json.Unmarshal(n, &c.count) != nil {
		c.count = -1
	}
	next := word(doc["Members@odata.nextLink"])
	if p, _, _ := strings.Cut(next, "?"); next != "" {
		if _, ok := redfishapi.LocalPath(p); !ok {
			return collection{}, errors.New("the collection's next page is not on this endpoint")
		}
		c.next = next
	}
	return c, nil
}

// member is a member of a JSON object, or nil: a value of another type has no
// members.
func member(raw json.RawMessage, name string) json.RawMessage {
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil
	}
	doc, err := object(raw)
	if err != nil {
		return nil
	}
	return doc[name]
}

// word is a JSON text, trimmed; anything else is empty.
func word(raw json.RawMessage) string {
	var s string
	if raw == nil || json.Unmarshal(raw, &s) != nil {
		return ""
	}
	return clip(providers.CleanRaw(s), 256)
}

// list are the elements of a JSON array; anything else has none.
func list(raw json.RawMessage) []json.RawMessage {
	var l []json.RawMessage
	if raw == nil || json.Unmarshal(raw, &l) != nil {
		return nil
	}
	return l
}

// words are the texts in a JSON array; nil when it is none.
func words(raw json.RawMessage) []string {
	var out []string
	for _, r := range list(raw) {
		out = append(out, word(r))
	}
	return out
}

// paths are those of references, with an empty string for each that leads to no
// resource of this endpoint.
func paths(references []json.RawMessage) []string {
	out := make([]string, 0, len(references))
	for _, r := range references {
		p, ok := redfishapi.LocalPath(word(member(r, "@odata.id")))
		if !ok || p == serviceRoot {
			p = ""
		}
		out = append(out, p)
	}
	return out
}

// links are the paths in a JSON array of references that lead somewhere.
func links(raw json.RawMessage) []string {
	return slices.DeleteFunc(paths(list(raw)), func(p string) bool { return p == "" })
}

// rawOf is the part of a document that counted, as it stood there.
func rawOf(path string, doc map[string]json.RawMessage, names ...string) string {
	var b strings.Builder
	b.WriteString(path + ":")
	for _, n := range names {
		if v, ok := doc[n]; ok {
			fmt.Fprintf(&b, " %s=%s", n, clip(string(v), 64))
		} else {
			fmt.Fprintf(&b, " %s missing", n)
		}
	}
	return b.String()
}
