package ipmi

import "github.com/nodefence/nodefence/fencing"

// dontChange is a flag of Set ACPI Power State that some BMCs echo in the state.
const dontChange = 0x80

// acpiState is an ACPI system power state, and its meaning if the power bit is 0.
type acpiState struct {
	word  string
	power fencing.PowerState
}

// acpiStates lists every system power state of section 20.6. Any other state is Unknown.
//
// States that are impossible without main power map to Off, because many BMCs never update them. So
// do states that are ambiguous about hibernation, because they add nothing to the power bit.
var acpiStates = map[byte]acpiState{
	0x00: {"S0/G0 (working)", fencing.Off},
	0x01: {"S1 (sleeping)", fencing.Suspended},
	0x02: {"S2 (sleeping)", fencing.Suspended},
	0x03: {"S3 (suspended to memory)", fencing.Suspended},
	0x04: {"S4 (hibernated)", fencing.Suspended},
	0x05: {"S5/G2 (soft off)", fencing.Off},
	0x06: {"S4 or S5", fencing.Off},
	0x07: {"G3 (mechanical off)", fencing.Off},
	0x08: {"S1, S2 or S3 (sleeping)", fencing.Suspended},
	0x09: {"G1 (sleeping)", fencing.Suspended},
	0x0a: {"S5 by override", fencing.Off},
	0x20: {"legacy on", fencing.Off},
	0x21: {"legacy soft off", fencing.Off},
	0x2a: {"unknown", fencing.Off},
	0x7f: {"no change", fencing.Off},
}

// parseACPI parses the response to Get ACPI Power State. The result can only veto Off, because a
// sleeping machine resumes with its old memory (S12). A response of the wrong length is treated
// like a BMC that lacks the command.
func parseACPI(data []byte) acpiState {
	if len(data) != 2 {
		return acpiState{"", fencing.Off}
	}
	return acpiStates[data[0]&^dontChange]
}
