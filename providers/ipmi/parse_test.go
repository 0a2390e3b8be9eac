package ipmi

import (
	"strings"
	"testing"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

func TestParseStatus(t *testing.T) {
	for _, c := range []struct {
		data    []byte
		power   fencing.PowerState
		restore fencing.RestorePolicy
		words   string
	}{
		{[]byte{0x21, 0x10, 0x40, 0x00}, fencing.On, fencing.RestoreLastState, "last event: powered on by a command"},
		{[]byte{0x20, 0x00, 0x40}, fencing.Off, fencing.RestoreLastState, ""},
		{[]byte{0x00, 0x00, 0x00}, fencing.Off, fencing.RestoreAlwaysOff, ""},
		{[]byte{0x41, 0x00, 0x00}, fencing.On, fencing.RestoreAlwaysOn, ""},
		{[]byte{0x60, 0x01, 0x00}, fencing.Off, fencing.RestoreUnknown, "last event: mains failed"},
		{[]byte{0x7e, 0x0e, 0x09}, fencing.Off, fencing.RestoreUnknown, "power overload|interlock active|power fault|power control fault|" +
			"last event: powered down by an overload|last event: powered down by the interlock|last event: powered down by a power fault|chassis intrusion|fan fault"},
	} {
		s, err := parseStatus(c.data)
		if err != nil || s.power != c.power || s.restore != c.restore || strings.Join(s.words, "|") != c.words {
			t.Errorf("% x: got %+v, %v; want %v, %v, %q", c.data, s, err, c.power, c.restore, c.words)
		}
	}
	for _, data := range [][]byte{nil, {}, {0}, {0, 0}, {0, 0, 0, 0, 0}, make([]byte, 300)} {
		if s, err := parseStatus(data); err == nil || s.power != fencing.Unknown {
			t.Errorf("%d bytes: got %+v, %v; want Unknown and an error", len(data), s, err)
		}
	}
}

func TestParseGUID(t *testing.T) {
	const uuid = "4c4c4544-0035-3410-8050-c6c04f314733"
	wire := func(order ...int) []byte {
		plain := []byte{0x4c, 0x4c, 0x45, 0x44, 0x00, 0x35, 0x34, 0x10, 0x80, 0x50, 0xc6, 0xc0, 0x4f, 0x31, 0x47, 0x33}
		out := make([]byte, 16)
		for i, o := range order {
			out[i] = plain[o]
		}
		return out
	}
	for name, data := range map[string][]byte{
		"SMBIOS":   wire(3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15),
		"reversed": wire(15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0),
		"plain":    wire(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15),
	} {
		got, err := parseGUID(data)
		if err != nil || !fencing.SameUUID(got, uuid) {
			t.Errorf("%s: got %s, %v; want %s in any byte order", name, got, err, uuid)
		}
		if name == "SMBIOS" && got != uuid {
			t.Errorf("%s: got %s, want %s", name, got, uuid)
		}
	}
	if got, err := parseGUID(make([]byte, 16)); got != "" || err != nil {
		t.Errorf("all zero: got %q, %v; want no UUID and no error", got, err)
	}
	for _, n := range []int{0, 1, 15, 17} {
		if got, err := parseGUID(make([]byte, n)); err == nil || got != "" {
			t.Errorf("%d bytes: got %q, %v; want an error", n, got, err)
		}
	}
}

func TestSleeping(t *testing.T) {
	want := map[int]fencing.PowerState{
		1: fencing.Suspended, 2: fencing.Suspended, 3: fencing.Suspended, 4: fencing.Suspended, 8: fencing.Suspended, 9: fencing.Suspended,
		0: fencing.Off, 5: fencing.Off, 6: fencing.Off, 7: fencing.Off, 0xa: fencing.Off, 0x20: fencing.Off, 0x21: fencing.Off, 0x2a: fencing.Off, 0x7f: fencing.Off,
	}
	for state := range 256 { // all others are Unknown
		if got := parseACPI([]byte{byte(state), 0}).power; got != want[state&0x7f] {
			t.Errorf("state %#02x: got %v, want %v", state, got, want[state&0x7f])
		}
	}
	for _, data := range [][]byte{nil, {4}, {4, 0, 0}} {
		if got := parseACPI(data); got.power != fencing.Off {
			t.Errorf("% x: got %v, want Off", data, got)
		}
	}
}

func TestCodes(t *testing.T) {
	for code, kind := range map[uint8]fencing.FailureKind{
		0xc0: fencing.Busy, 0xc1: fencing.Failed, 0xc3: fencing.Busy, 0xc4: fencing.Busy, 0xd1: fencing.Busy, 0xd2: fencing.Busy,
		0xd4: fencing.Forbidden, 0xd5: fencing.Failed, 0xff: fencing.Failed, 0x01: fencing.Failed, 0x80: fencing.Failed,
	} {
		if err := commandProblem(cmdChassisStatus, code); providers.KindOf(err) != kind {
			t.Errorf("%#02x: got %v, want %v", code, err, kind)
		}
	}
	if err := commandProblem(cmdPrivilege, 0x81); providers.KindOf(err) != fencing.Forbidden {
		t.Error(err)
	}
	if err := commandProblem(cmdChassisStatus, 0); err != nil {
		t.Error(err)
	}
	for code := range 256 {
		err := setupProblem("x", types.RmcpStatusCode(code))
		kind := map[int]fencing.FailureKind{
			1: fencing.Busy, 2: fencing.Busy, 8: fencing.Busy, 0xb: fencing.Busy, 9: fencing.Forbidden, 0xa: fencing.Forbidden,
			0xc: fencing.Unauthorized, 0xd: fencing.Unauthorized, 0xf: fencing.Unauthorized,
		}[code]
		if kind == fencing.NoFailure {
			kind = fencing.Failed
		}
		suite := map[int]bool{3: true, 4: true, 5: true, 6: true, 7: true, 0x10: true, 0x11: true}[code]
		if providers.KindOf(err) != kind || refusesSuite(err) != suite {
			t.Errorf("%#02x: got %v (%v), want %v, refusesSuite=%t", code, err, providers.KindOf(err), kind, suite)
		}
	}
}

// FuzzReply checks that no decrypted message causes a panic, and that Off requires a complete chassis status.
func FuzzReply(f *testing.F) {
	f.Add(cmdChassisStatus.request(1, []byte{0, 0, 0}))
	f.Add([]byte{0x81, 4, 0x7b, 0x20, 4, 1, 0, 0x21, 0x10, 0x40, 0x6a})
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, msg []byte) {
		code, data, err := cmdChassisStatus.reply(msg, 1)
		if err != nil {
			return
		}
		_ = commandProblem(cmdChassisStatus, code)
		if s, err := parseStatus(data); err == nil && s.power == fencing.Off && (len(data) < 3 || data[0]&1 != 0) {
			t.Errorf("% x was parsed as Off", data)
		}
		_, _ = parseGUID(data)
		_ = parseACPI(data)
	})
}

// FuzzPacket checks that no datagram causes a panic or is accepted without the session's keys.
func FuzzPacket(f *testing.F) {
	k := &keys{suite: suites[17], bmcID: 7, consoleID: 7, k1: make([]byte, 32), k2: make([]byte, 32)}
	good, err := k.seal(1, cmdChassisStatus.request(1, nil))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(good[:20])
	f.Add([]byte{6, 0, 0xff, 7, 6, 0x11, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 5, 4})
	other := &keys{suite: suites[3], bmcID: 7, consoleID: 7, k1: []byte("another key of 20 by"), k2: make([]byte, 20)}
	f.Fuzz(func(t *testing.T, pkt []byte) {
		if _, err := other.open(pkt); err == nil {
			t.Errorf("accepted a packet that was not sealed with the key: % x", pkt)
		}
		_, _ = k.open(pkt)
		_, _ = k.decrypt(pkt)
		_, _ = openPlain(pkt, types.PayloadTypeRmcpOpenSessionResponse)
	})
}

// TestWrongChecksumsAreIgnored covers some Supermicro X9 boards, which send wrong checksums.
func TestWrongChecksumsAreIgnored(t *testing.T) {
	code, data, err := cmdChassisStatus.reply([]byte{0x81, 4, 0, 0x20, 4, 1, 0, 0x21, 0x10, 0x40, 0}, 1)
	if err != nil || code != codeOK || string(data) != "\x21\x10\x40" {
		t.Errorf("got code %#x, data % x, %v; want the chassis status", code, data, err)
	}
}

func TestSessionWithoutSequenceNumbersIsNotKept(t *testing.T) {
	var s session
	for range 3 {
		if err := s.countResponse(0); err != nil {
			t.Fatal(err)
		}
	}
	if s.reusable(s.respondedAt, nil) {
		t.Error("the session is kept, although a replayed response could not be recognized")
	}
}
