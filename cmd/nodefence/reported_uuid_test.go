package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

// poolConfig returns a configuration for the nodes with the label pool=a. settings are further keys of their group.
func poolConfig(driver, settings, entries string) string {
	return fmt.Sprintf(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers: [{name: bmcs, driver: %s, credentials: {secret: {namespace: nodefence, name: pve}}}]
groups: [{name: all, selector: {matchLabels: {pool: a}}, provider: bmcs, mode: Fence, machine: {nodes: {%s}}, %s}]
`, driver, entries, settings)
}

func withSecondProvider(text string) string {
	return strings.Replace(text, "providers: [", "providers: [{name: second, driver: ipmi, credentials: {secret: {namespace: nodefence, name: pve}}}, ", 1)
}

func bothUUIDs[S, R string | lab.UUID](system S, reported R) string {
	return fmt.Sprintf("uuid: %q, reportedUUID: %q", system, reported)
}

// initRefusal returns, on one line, why init writes no configuration for the rows of an inventory.
func (r *room) initRefusal(rows ...string) string {
	r.t.Helper()
	out, errs, err := r.init("--inventory", clitest.File(r.t, "racks.csv", "name,bmc\n"+strings.Join(rows, "\n")+"\n"), "--account", r.account("bmc"))
	if err == nil || out != "" {
		r.t.Errorf("init: got the error %v and the configuration %q, want a refusal", err, out)
	}
	nearest := regexp.MustCompile(`\S+ \(racks.csv, line \d+\)`) // This column interrupts a wrapped message.
	return strings.Join(strings.Fields(nearest.ReplaceAllString(errs, "")), " ")
}

func TestCheckComparesConfiguredUUIDs(t *testing.T) {
	const fenceable, allowUnproved = " ms yes", "identity: {allowUnproved: true}"
	own, other, guid := lab.NewUUID(), lab.NewUUID(), ipmibmc.SupermicroGUID(1)
	system, machineID, blank := own.String(), lab.NewMachineID(), lab.UUID{}.String()
	for name, tt := range map[string]struct {
		node                 string
		bmc                  lab.UUID
		keys, settings, want string
	}{
		"both values":                {system, guid, bothUUIDs(own, guid), "", fenceable},
		"other byte orders":          {system, guid, bothUUIDs(own.Swapped(), guid.Reversed()), "", fenceable},
		"no hyphens":                 {system, guid, bothUUIDs(own, strings.ReplaceAll(guid.Swapped().String(), "-", "")), "", fenceable},
		"machine ID":                 {machineID, guid, bothUUIDs(machineID, guid), "", fenceable},
		"neither value":              {system, guid, "", allowUnproved, "WrongMachine"},
		"another BMC":                {system, ipmibmc.SupermicroGUID(2), bothUUIDs(own, guid), allowUnproved, "WrongMachine"},
		"BMC reports the uuid":       {system, own, bothUUIDs(own, guid), "", "WrongMachine"},
		"another machine":            {system, guid, bothUUIDs(lab.NewUUID(), guid), "", "Unaddressed"},
		"Node has no UUID":           {"", guid, bothUUIDs(own, guid), "", "Unaddressed"},
		"Node has a placeholder":     {blank, guid, bothUUIDs(own, guid), "", "Unaddressed"},
		"GUID as uuid":               {system, guid, "uuid: " + guid.String(), "", "Unaddressed"},
		"uuid for a placeholder":     {blank, guid, "uuid: " + guid.String(), "", fenceable},
		"uuid of another BMC":        {blank, ipmibmc.SupermicroGUID(2), "uuid: " + guid.String(), allowUnproved, "WrongMachine"},
		"uuid of another Node":       {blank, other, "uuid: " + other.String(), allowUnproved, "Unaddressed"},
		"GUID of another Node":       {system, other, bothUUIDs(own, other.Reversed()), allowUnproved, "Unaddressed"},
		"shared system UUID":         {other.String(), guid, bothUUIDs(other, guid), "", "IdentityUnproved"},
		"shared, with allowUnproved": {other.String(), guid, bothUUIDs(other, guid), allowUnproved, fenceable},
		"shared, without either key": {other.String(), other, "", allowUnproved, fenceable},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRoom(t)
			bmc := r.ipmiReporting(r.node("one", "pool", "a"), tt.bmc)
			r.nodes[0].Status.NodeInfo.SystemUUID = tt.node
			r.cloudNode("unmanaged", "").Status.NodeInfo.SystemUUID = other.String()
			r.cloudNode("blank", "").Status.NodeInfo.SystemUUID = blank
			got := r.checkOutput(poolConfig("ipmi", tt.settings, fmt.Sprintf("one: {address: %q, %s}", bmc.Addr(), tt.keys)))
			if !strings.Contains(got, tt.want) || strings.Contains(got, fenceable) != (tt.want == fenceable) {
				t.Errorf("got %s, want %q", got, tt.want)
			}
		})
	}
}

func TestEachPathHasItsOwnReportedUUID(t *testing.T) {
	r, guid := newRoom(t), ipmibmc.SupermicroGUID(1)
	m := r.node("one", "pool", "a")
	redfish := r.redfish(m)
	also := fmt.Sprintf("also: [{provider: second, machine: {nodes: {one: {address: %q, %s}}}}]", r.ipmiReporting(m, guid).Addr(), bothUUIDs(m.UUID(), guid))
	text := poolConfig("redfish", also, fmt.Sprintf("one: {address: %q, fingerprint: %q}", redfish.Addr(), redfish.Fingerprint()))
	if got := r.checkOutput(withSecondProvider(text)); strings.Count(got, "Proved On") != 2 {
		t.Errorf("got %s, want both paths proved", got)
	}
}

// Correcting only uuid would make the former machine count as proved. An entry without reportedUUID must not be led to that key.
func TestCheckReportsAStaleEntryOnce(t *testing.T) {
	r, guid := newRoom(t), ipmibmc.SupermicroGUID(1)
	former, current := r.node("one", "pool", "a"), lab.NewUUID()
	r.nodes[0].Status.NodeInfo.SystemUUID = current.String()
	address := r.ipmiReporting(former, guid).Addr()
	check := func(keys string) string {
		also := fmt.Sprintf("also: [{provider: second, machine: {nodes: {one: %q}}}]", r.ipmiReporting(former, current).Addr())
		text := poolConfig("ipmi", also, fmt.Sprintf("one: {address: %q, %s}", address, keys))
		return r.checkOutput(withSecondProvider(text))
	}
	const advice = "verify the address and reportedUUID again"
	if got := check(bothUUIDs(former.UUID(), guid)); strings.Count(got, advice) != 1 || strings.Contains(got, " ms yes") {
		t.Errorf("got %s, want %q once, and no usable path", got, advice)
	}
	if got := check("uuid: " + former.UUID().String()); !strings.Contains(got, "Unaddressed") || strings.Contains(got, "reportedUUID") {
		t.Errorf("got %s, want Unaddressed without reportedUUID", got)
	}
}

func TestMismatchNamesTheAddressAndThenTheKey(t *testing.T) {
	r := newRoom(t)
	m := r.node("one", "pool", "a")
	r.nodes[0].Status.NodeInfo.SystemUUID = lab.NewMachineID()
	address := r.ipmiReporting(m, ipmibmc.SupermicroGUID(1)).Addr()
	want := regexp.MustCompile(`check the address.*reportedUUID.*verify its value on the node.*"Accept a BMC that reports another UUID" in docs/providers/README.md`)
	networkAdvice := regexp.MustCompile(`jump host|only the cluster can reach`)
	for source, got := range map[string]string{
		"init with IPMI":    r.initRefusal("one,ipmi://" + address),
		"init with Redfish": r.initRefusal("one," + r.redfish(m).Addr()),
		"check":             r.checkOutput(poolConfig("ipmi", "", fmt.Sprintf("one: %q", address))),
	} {
		if !want.MatchString(got) || networkAdvice.MatchString(got) {
			t.Errorf("%s: got %s, want %q and no advice about the network", source, got, want)
		}
	}
}

func TestInitNamesTheOwnerOfAMachine(t *testing.T) {
	r := newRoom(t)
	r.node("one")
	two := r.node("two")
	wrong := "name,bmc\none,ipmi://" + r.ipmi(two).Addr() + "\n"
	for _, rows := range []string{wrong, wrong + "two,ipmi://" + r.ipmi(two).Addr() + "\n"} {
		got, _, _ := r.init("--inventory", clitest.File(t, "racks.csv", rows), "--account", r.account("bmc"), "-o", "json")
		if !strings.Contains(got, "belongs to two") || strings.Contains(got, "reportedUUID") {
			t.Errorf("got %s, want the machine's owner and no reportedUUID", got)
		}
	}
}

func TestInitExplainsASharedUUID(t *testing.T) {
	r := newRoom(t)
	one, two := r.node("one"), r.node("two")
	r.nodes[1].Status.NodeInfo.SystemUUID = one.UUID().String()
	got := r.initRefusal("one,ipmi://"+r.ipmi(one).Addr(), "two,ipmi://"+r.ipmiReporting(two, one.UUID()).Addr())
	if !strings.Contains(got, "shared by several Nodes") || !strings.Contains(got, "identity.allowUnproved") {
		t.Errorf("got %s, want the shared UUID and its remedy", got)
	}
}

// An updated entry has the UUIDs that the configuration had, as they were written, and no others.
func TestUpdatedEntriesKeepTheirUUIDs(t *testing.T) {
	r, machineID := newRoom(t), lab.NewMachineID()
	m := r.node("one", "pool", "a")
	bmc := r.redfish(m)
	inventory := clitest.File(t, "racks.csv", "name,bmc\none,"+bmc.Addr()+"\n")
	stranger := r.redfish(newRoom(t).node("stranger"))
	unquoted := strings.NewReplacer(`"`, "").Replace
	for node, keys := range map[string]string{
		machineID:           bothUUIDs(machineID, m.UUID().Reversed()),
		lab.UUID{}.String(): "uuid: " + m.UUID().Swapped().String(),
		m.UUID().String():   "",
	} {
		r.nodes[0].Status.NodeInfo.SystemUUID = node
		for change, address := range map[string]string{"Certificate": bmc.Addr(), "Moved": stranger.Addr()} {
			text := poolConfig("redfish", "", fmt.Sprintf("one: {address: %q, fingerprint: %q, %s}", address, stranger.Fingerprint(), keys))
			out, errs, _ := r.init("--config", clitest.File(t, "nodefence.yaml", text), "--inventory", inventory, "--account", r.account("pve"))
			_, entry, _ := strings.Cut(out, "Updated entries for machine.nodes:")
			kept := strings.Contains(unquoted(entry), unquoted(keys))
			added := strings.Count(strings.ToLower(entry), "uuid") > strings.Count(strings.ToLower(keys), "uuid")
			if !strings.Contains(out, change) || !kept || added {
				t.Fatalf("got %s%s\nwant %s, and an entry with exactly %q", out, errs, change, keys)
			}
			if got := r.checkOutput(poolConfig("redfish", "", strings.TrimSpace(entry))); !strings.Contains(got, " ms yes") {
				t.Errorf("with %s: got %s, want a fenceable node", entry, got)
			}
		}
	}
}

func TestCommandsRejectAnotherNodesUUID(t *testing.T) {
	r := newRoom(t)
	one, two := r.node("one", "pool", "a"), r.node("two")
	r.api.Set("/api/v1/nodes/one", clitest.JSON(&r.nodes[0]))
	text := poolConfig("ipmi", "", fmt.Sprintf("one: {address: %q, %s}", r.ipmi(two).Addr(), bothUUIDs(one.UUID(), two.UUID())))
	for _, command := range [][]string{{"init"}, {"check"}, {"capture", "one", "--file", filepath.Join(t.TempDir(), "capture.json")}} {
		out, _, err := run(t, append(command, "--kubeconfig", r.kubeconfig, "--config", clitest.File(t, "nodefence.yaml", text), "--account", r.account("pve"))...)
		if got := strings.Join(strings.Fields(fmt.Sprint(out, err)), " "); err == nil || !strings.Contains(got, "another Node's system UUID") {
			t.Errorf("%s: got %s, want a failure that names another Node's UUID", command[0], got)
		}
	}
}
