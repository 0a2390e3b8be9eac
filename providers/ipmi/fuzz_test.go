package ipmi

import (
	"testing"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// FuzzParse checks that Off requires 3 or 4 bytes with the power bit clear, and that a response of the wrong
// length yields neither an identity nor a sleep state.
func FuzzParse(f *testing.F) {
	for _, s := range [][]byte{nil, {0}, {0, 0, 0}, {1, 0, 0}, {0x60, 0x10, 0x40, 0x00}, {4, 0x7f}, make([]byte, 16), make([]byte, 300)} {
		f.Add(s, uint8(0))
	}
	f.Fuzz(func(t *testing.T, data []byte, code uint8) {
		s, err := parseStatus(data)
		if (err != nil) != (s.power == fencing.Unknown) {
			t.Errorf("% x: got %v, %v; want an error exactly if the state is Unknown", data, s.power, err)
		}
		if s.power == fencing.Off && (len(data) != 3 && len(data) != 4 || data[0]&1 != 0) {
			t.Errorf("% x was parsed as Off", data)
		}
		if uuid, err := parseGUID(data); err == nil && (len(data) != 16 || uuid != "" && len(uuid) != 36) || err != nil && uuid != "" {
			t.Errorf("% x: got %q, %v; want a UUID only from 16 bytes", data, uuid, err)
		}
		if acpi := parseACPI(data); acpi.power == fencing.Suspended && (len(data) != 2 || acpi.word == "") {
			t.Errorf("% x: got %+v, want Suspended only from 2 bytes, with the state's name", data, acpi)
		}
		for _, c := range []command{cmdChassisStatus, cmdChassisControl, cmdACPIState, cmdSystemGUID, cmdPrivilege} {
			if err := commandProblem(c, code); (err == nil) != (code == codeOK) {
				t.Errorf("%s %#02x: got %v, want an error exactly if the code is not OK", c.name, code, err)
			}
		}
		if err := setupProblem("x", types.RmcpStatusCode(code)); err == nil || providers.KindOf(err) == fencing.NoFailure {
			t.Errorf("setup %#02x: got %v, want an error with a failure kind", code, err)
		}
	})
}

// FuzzSession checks that a session setup is rejected exactly if the response has a nonzero status and a tag no higher
// than the last one sent. It also checks that a sealed packet opens only with the matching session ID.
func FuzzSession(f *testing.F) {
	f.Add([]byte{0, 0}, uint8(1))
	f.Add([]byte{1, 0x0d, 0, 0, 1, 0, 0, 0}, uint8(1))
	f.Add([]byte{1, 0x0d}, uint8(2))
	f.Add([]byte{2, 0x0d}, uint8(1))
	f.Add([]byte{}, uint8(0))
	f.Fuzz(func(t *testing.T, data []byte, tag uint8) {
		s := &session{tag: tag}
		rejected := len(data) >= 2 && data[0] <= tag && data[1] != 0
		if err := s.refusal("x", data); (err != nil) != rejected {
			t.Errorf("% x after tag %d: got error %v, want rejected=%t", data, tag, err, rejected)
		}
		k := &keys{suite: suites[3], consoleID: 1, k1: []byte("20 bytes of a key...."), k2: make([]byte, 20)}
		sealed, err := k.seal(1, data)
		if err != nil {
			t.Fatal(err)
		}
		// The packet has the BMC's session ID, not the driver's.
		if _, err := k.open(sealed); err == nil {
			t.Error("a packet to the BMC was accepted as a response")
		}
		k.bmcID = k.consoleID
		sealed, _ = k.seal(1, data)
		if msg, err := k.open(sealed); err != nil || string(msg) != string(data) {
			t.Errorf("sealing and opening % x: got % x, %v; want the original", data, msg, err)
		}
	})
}
