package redfishbmc

import (
	"strings"
	"sync/atomic"

	"github.com/nodefence/nodefence/test/lab"
)

// Quirks of the power state.
var (
	// PowerStateNull reports null, as while the host's state service starts (HPE, OpenBMC).
	PowerStateNull = setSystem("PowerStateNull", "PowerState", nil)
	// PowerStateMissing omits the property, as when the state service is down (OpenBMC).
	PowerStateMissing = without("PowerStateMissing", AreaSystem, "PowerState")
	// ReadsOff always reports Off. OpenBMC maps unrecognized host states to Off.
	ReadsOff = PowerStateText("Off")
	// ReadsOn always reports On, as some BMCs do for days.
	ReadsOn = PowerStateText("On")
	// OffWhenAccepted reports Off as soon as a shutdown or power-off is accepted, while the machine
	// is still running.
	OffWhenAccepted = onSystem("OffWhenAccepted", func(c *call, doc map[string]any) {
		c.sys.mu.Lock()
		accepted := c.sys.offAccepted
		c.sys.mu.Unlock()
		if accepted || c.sys.machine().Power() == lab.PoweringOff {
			doc["PowerState"] = "Off"
		}
	})
	// OnWhileShuttingDown reports On instead of PoweringOff.
	OnWhileShuttingDown = onSystem("OnWhileShuttingDown", func(c *call, doc map[string]any) {
		if c.sys.machine().Power() == lab.PoweringOff {
			doc["PowerState"] = "On"
		}
	})
	// SuspendedReadsOff reports Off for a machine that is suspended to memory, because its main
	// power rails are down.
	SuspendedReadsOff = onSystem("SuspendedReadsOff", func(c *call, doc map[string]any) {
		if c.sys.machine().Power() == lab.Suspended {
			doc["PowerState"] = "Off"
		}
	})
	// ManagerWithoutPowerState omits the Manager's PowerState, as many BMCs do.
	ManagerWithoutPowerState = without("ManagerWithoutPowerState", AreaManager, "PowerState")
)

// PowerStateText reports any string. HPE reports "Reset" and "Unknown", and others "PoweringOn",
// "Paused" or "off".
func PowerStateText(text string) Quirk { return setSystem("PowerStateText", "PowerState", text) }

// PowerStateValue reports a value of the wrong JSON type.
func PowerStateValue(v any) Quirk { return setSystem("PowerStateValue", "PowerState", v) }

// SystemProperty sets any other property, or makes it null. A value of the wrong type makes some
// libraries reject the whole document.
func SystemProperty(name string, v any) Quirk { return setSystem("SystemProperty "+name, name, v) }

// NotANumber reports "N/A" where the schema has a number (several vendors).
var NotANumber = setSystem("NotANumber", "MemorySummary", map[string]any{"TotalSystemMemoryGiB": "N/A"})

// ChassisPower sets the chassis power state independently of the system's. OpenBMC takes them from
// different services.
func ChassisPower(state any) Quirk {
	return Quirk{Name: "ChassisPower", area: AreaChassis, edit: func(_ *call, v any) any {
		if doc, ok := v.(map[string]any); ok && doc["ChassisType"] != nil {
			doc["PowerState"] = state
		}
		return v
	}}
}

// Quirks of the identity.
var (
	// UUIDVendorDefault reports the UUID of an unprogrammed board.
	UUIDVendorDefault = SystemUUID("03000200-0400-0500-0006-000700080009")
	// UUIDZero reports a UUID of zeros.
	UUIDZero = SystemUUID("00000000-0000-0000-0000-000000000000")
	// UUIDMissing omits the UUID.
	UUIDMissing = without("UUIDMissing", AreaSystem, "UUID")
	// UUIDUpperCase reports the UUID in upper case.
	UUIDUpperCase = onSystem("UUIDUpperCase", func(c *call, doc map[string]any) {
		doc["UUID"] = strings.ToUpper(c.sys.machine().UUID().String())
	})
	// UUIDSwapped reports the UUID's first three fields in memory order.
	UUIDSwapped = onSystem("UUIDSwapped", func(c *call, doc map[string]any) {
		doc["UUID"] = c.sys.machine().UUID().Swapped().String()
	})
	// UUIDReversed reports the UUID's bytes in reverse.
	UUIDReversed = onSystem("UUIDReversed", func(c *call, doc map[string]any) {
		doc["UUID"] = c.sys.machine().UUID().Reversed().String()
	})
	// UUIDRawReversed reports the memory order in reverse, as seen in a Dell dump.
	UUIDRawReversed = onSystem("UUIDRawReversed", func(c *call, doc map[string]any) {
		doc["UUID"] = c.sys.machine().UUID().Swapped().Reversed().String()
	})
	// SerialDefault reports the serial number of an unprogrammed board.
	SerialDefault = setSystem("SerialDefault", "SerialNumber", "To be filled by O.E.M.")
	// RootUUIDIsSystems makes the service root and the Manager report the system's UUID (Lenovo, Supermicro).
	RootUUIDIsSystems = Quirk{Name: "RootUUIDIsSystems", area: AreaRoot | AreaManager, edit: func(c *call, v any) any {
		if doc, ok := v.(map[string]any); ok && doc["UUID"] != nil {
			doc["UUID"] = c.b.systems[0].machine().UUID().String()
		}
		return v
	}}
)

// SystemUUID reports text as the UUID.
func SystemUUID(text string) Quirk { return setSystem("SystemUUID", "UUID", text) }

// WrongMachine reports another machine's identity, as after a cabling or address mistake.
func WrongMachine() Quirk {
	other := lab.NewUUID().String()
	return onSystem("WrongMachine", func(_ *call, doc map[string]any) {
		doc["UUID"], doc["SerialNumber"], doc["HostName"] = other, "SN-of-another-machine", "another-machine"
	})
}

// Quirks of the reset time and boot progress.
var (
	// LastReset1970 imitates a BMC whose clock is not set.
	LastReset1970 = setSystem("LastReset1970", "LastResetTime", "1970-01-01T00:00:12Z")
	// LastResetZero reports an invalid date (several vendors).
	LastResetZero = setSystem("LastResetZero", "LastResetTime", "0000-00-00T00:00:00Z")
	// LastResetMissing omits the property, as most BMCs do.
	LastResetMissing = without("LastResetMissing", AreaSystem, "LastResetTime")
	// BootProgressUnspecified reports Unspecified although the OS is running (OpenBMC).
	BootProgressUnspecified = setSystem("BootProgressUnspecified", "BootProgress", map[string]any{"LastState": "Unspecified"})
	// BootProgressStuck stays at the firmware's last stage (Supermicro).
	BootProgressStuck = setSystem("BootProgressStuck", "BootProgress", map[string]any{"LastState": "SystemHardwareInitializationComplete"})
	// BootProgressMissing omits the property, as most BMCs do.
	BootProgressMissing = without("BootProgressMissing", AreaSystem, "BootProgress")
)

// Quirks of discovery.
var (
	// RootWithoutSystems omits the service root's Systems link (CIMC).
	RootWithoutSystems = without("RootWithoutSystems", AreaRoot, "Systems")
	// NoMembers omits the collection's Members.
	NoMembers = without("NoMembers", AreaCollection, "Members")
	// EmptyCollection lists no systems, as before the inventory is built.
	EmptyCollection = onMembers("EmptyCollection", func([]any) []any { return []any{} })
	// MemberNull makes the first member null.
	MemberNull = firstMember("MemberNull", nil)
	// MemberEmpty makes the first member {}.
	MemberEmpty = firstMember("MemberEmpty", map[string]any{})
	// MemberEmptyID empties the first member's URI. A library may then fetch the service root and
	// treat it as a system.
	MemberEmptyID = firstMember("MemberEmptyID", ref(""))
	// MemberIsRoot links the first member to the service root.
	MemberIsRoot = firstMember("MemberIsRoot", ref(rootPath+"/"))
	// WrongODataType serves another resource type at the system's URI.
	WrongODataType = setSystem("WrongODataType", "@odata.type", "#Chassis.v1_20_0.Chassis")
	// WrongODataID makes the system report another URI.
	WrongODataID = setSystem("WrongODataID", "@odata.id", systemsPath+"/another")
)

// MembersRotate changes the order of the members with each request (a DGX and its baseboard).
func MembersRotate() Quirk {
	var count atomic.Int64
	return onMembers("MembersRotate", func(members []any) []any {
		if len(members) == 0 {
			return members
		}
		n := int(count.Add(1)) % len(members)
		return append(append([]any{}, members[n:]...), members[:n]...)
	})
}

func firstMember(name string, v any) Quirk {
	return onMembers(name, func(members []any) []any {
		if len(members) > 0 {
			members[0] = v
		}
		return members
	})
}

func without(name string, area Area, property string) Quirk {
	return Quirk{Name: name, area: area, edit: func(_ *call, v any) any {
		if doc, ok := v.(map[string]any); ok {
			delete(doc, property)
		}
		return v
	}}
}
