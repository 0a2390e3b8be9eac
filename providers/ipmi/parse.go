package ipmi

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// This file interprets the BMC's responses. Anything unrecognized is Unknown, never Off.

// status is the response to Get Chassis Status (section 28.2).
type status struct {
	power   fencing.PowerState
	restore fencing.RestorePolicy
	// words describes faults and the last power event.
	words []string
}

// parseStatus parses a successful Get Chassis Status, which has 3 bytes and an optional fourth.
// With any other length, the first byte is not trusted as the power state.
func parseStatus(data []byte) (status, error) {
	if len(data) != 3 && len(data) != 4 {
		return status{}, fmt.Errorf("the chassis status has %d bytes (%s), expected 3 or 4", len(data), hexOf(data))
	}
	s := status{power: fencing.Off}
	if data[0]&1 != 0 {
		s.power = fencing.On
	}
	s.restore = [4]fencing.RestorePolicy{
		fencing.RestoreAlwaysOff, fencing.RestoreLastState, fencing.RestoreAlwaysOn, fencing.RestoreUnknown,
	}[data[0]>>5&3]
	for _, w := range []struct {
		byte, bit int
		word      string
	}{
		{0, 1, "power overload"}, {0, 2, "interlock active"}, {0, 3, "power fault"}, {0, 4, "power control fault"},
		{1, 0, "last event: mains failed"}, {1, 1, "last event: powered down by an overload"},
		{1, 2, "last event: powered down by the interlock"}, {1, 3, "last event: powered down by a power fault"},
		{1, 4, "last event: powered on by a command"}, {2, 0, "chassis intrusion"}, {2, 3, "fan fault"},
	} {
		if data[w.byte]>>w.bit&1 != 0 {
			s.words = append(s.words, w.word)
		}
	}
	return s, nil
}

// parseGUID parses the response to Get System GUID. BMCs use several byte orders, so it returns the
// one that looks most like a UUID. Package fencing compares all orders.
func parseGUID(data []byte) (string, error) {
	if len(data) != 16 {
		return "", fmt.Errorf("the system GUID has %d bytes (%s), expected 16", len(data), hexOf(data))
	}
	u := [16]byte(data)
	swapped := u // SMBIOS order, the most common
	slices.Reverse(swapped[0:4])
	slices.Reverse(swapped[4:6])
	slices.Reverse(swapped[6:8])
	reversed := u // the order in the IPMI specification
	slices.Reverse(reversed[:])
	for _, v := range [][16]byte{swapped, reversed, u} {
		if version := v[6] >> 4; version >= 1 && version <= 8 && v[8]>>6 == 2 {
			return providers.OwnUUID(formatUUID(v)), nil
		}
	}
	return providers.OwnUUID(formatUUID(swapped)), nil
}

func formatUUID(u [16]byte) string {
	h := hex.EncodeToString(u[:])
	return strings.Join([]string{h[:8], h[8:12], h[12:16], h[16:20], h[20:]}, "-")
}

// authCapabilities lists the login methods that a BMC accepts.
type authCapabilities struct {
	v20       bool // IPMI 2.0 is supported
	none      bool // sessions without authentication
	nullName  bool // a user without a name
	anonymous bool // a user without a name or password
}

// parseAuthCapabilities parses the response to Get Channel Authentication Capabilities (table
// 22-15).
func parseAuthCapabilities(data []byte) (authCapabilities, error) {
	if len(data) < 4 {
		return authCapabilities{}, fmt.Errorf("the authentication capabilities have %d bytes (%s), expected 8", len(data), hexOf(data))
	}
	kinds := data[1]
	users := data[2]
	versions := data[3]
	return authCapabilities{v20: kinds&0x80 != 0 && versions&0x02 != 0, none: kinds&0x01 != 0, nullName: users&0x02 != 0, anonymous: users&0x01 != 0}, nil
}

// parseSuites returns the IDs in Cipher Suite Records (section 22.15.1). It skips OEM suites, whose
// meaning is unknown.
func parseSuites(records []byte) (ids []byte) {
	const standard, vendors = 0xc0, 0xc1
	for i := 0; i < len(records); i++ {
		switch {
		case records[i] == standard && i+1 < len(records):
			i++
			ids = append(ids, records[i])
		case records[i] == vendors:
			i += 4
		}
	}
	return ids
}

// Completion codes (section 5.2).
const (
	codeOK                = 0x00
	codeNodeBusy          = 0xc0
	codeInvalidCommand    = 0xc1
	codeInvalidForLUN     = 0xc2
	codeTimeout           = 0xc3
	codeOutOfSpace        = 0xc4
	codeBadReservation    = 0xc5
	codeUpdating          = 0xd1
	codeInitializing      = 0xd2
	codePrivilege         = 0xd4
	codeNotInPresentState = 0xd5
	codeDisabled          = 0xd6
	codeUnspecified       = 0xff
)

var codeNames = map[uint8]string{
	codeNodeBusy: "node busy", codeInvalidCommand: "invalid command", codeInvalidForLUN: "command invalid for this LUN",
	codeTimeout: "timeout within the BMC", codeOutOfSpace: "out of space", codeBadReservation: "reservation cancelled",
	codeUpdating: "firmware update in progress", codeInitializing: "BMC initialization in progress",
	codePrivilege: "insufficient privilege", codeNotInPresentState: "not supported in the present state",
	codeDisabled: "sub-function disabled", codeUnspecified: "unspecified error",
}

// commandProblem returns the error for a completion code, or nil for success.
func commandProblem(c command, code uint8) error {
	if code == codeOK {
		return nil
	}
	word := codeNames[code]
	if word == "" {
		word = "unknown code"
	}
	kind := fencing.Failed
	advice := ""
	switch code {
	case codeNodeBusy, codeTimeout, codeOutOfSpace, codeUpdating, codeInitializing:
		kind = fencing.Busy
		advice = "; the BMC is not ready, try again later"
	case codeUnspecified:
		advice = "; the BMC may be starting, or one of its services may have failed; restart the BMC if this persists"
	case codePrivilege:
		kind = fencing.Forbidden
		advice = "; grant the account the Operator privilege level, or set privilege and powerOffPrivilege"
	}
	// Command-specific codes.
	if c == cmdPrivilege && code >= 0x80 && code <= 0x82 {
		kind = fencing.Forbidden
		word = "privilege level refused"
		advice = "; grant the account the Operator privilege level, or set privilege and powerOffPrivilege"
	}
	return providers.Problemf(kind, "%s: completion code %#02x (%s)%s", c.name, code, word, advice)
}

// notImplemented reports whether code means that the BMC lacks the command.
func notImplemented(code uint8) bool {
	return code == codeInvalidCommand || code == codeInvalidForLUN || code == codeDisabled
}

// setupProblem returns the error for a session setup status code (section 13.24).
func setupProblem(what string, code types.RmcpStatusCode) error {
	p := providers.Problemf(fencing.Failed, "%s: status %#02x (%s)", what, uint8(code), code)
	switch code {
	case types.RmcpStatusCodeNoResToCreateSess, types.RmcpStatusCodeNoResToCreateSessAtRole:
		p.Kind = fencing.Busy
		p.Text += "; the BMC has no free sessions"
	case types.RmcpStatusCodeInvalidSessionID, types.RmcpStatusCodeInactiveSessionID:
		p.Kind = fencing.Busy
		p.Text += "; the BMC dropped the session during setup, which happens when too many sessions are opened concurrently"
	case types.RmcpStatusCodeInvalidAuthAlg, types.RmcpStatusCodeInvalidIntegrityAlg, types.RmcpStatusCodeInvalidConfidentAlg,
		types.RmcpStatusCodeNoCipherSuiteMatch, types.RmcpStatusCodeInvalidPayloadType,
		types.RmcpStatusCodeNoMatchingAuthPayload, types.RmcpStatusCodeNoMatchingIntegrityPayload:
		p.Code = suiteRefused
		p.Text += ": " + suiteRefused
	case types.RmcpStatusCodeInvalidRole, types.RmcpStatusCodeUnauthorizedRoleOfPriLevel:
		p.Kind = fencing.Forbidden
		p.Text += "; grant the account the Operator privilege level, or set privilege and powerOffPrivilege"
	case types.RmcpStatusCodeInvalidNameLength, types.RmcpStatusCodeUnauthorizedName, types.RmcpStatusCodeInvalidIntegrityCheckValue:
		p.Kind = fencing.Unauthorized
		p.Text += "; check the username and password, and that the user has access to the LAN channel"
	}
	return p
}

// hexOf formats the first 20 bytes of b.
func hexOf(b []byte) string {
	if len(b) == 0 {
		return "none"
	}
	return fmt.Sprintf("% x", b[:min(len(b), 20)])
}
