package lab

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// UUID is a machine's SMBIOS UUID, in the byte order of its text form (RFC 4122, most significant byte first).
type UUID [16]byte

// NewUUID returns a random UUID.
func NewUUID() UUID {
	var u UUID
	_, _ = rand.Read(u[:]) // crypto/rand never returns an error
	u[6] = u[6]&0x0f | 0x40
	u[8] = u[8]&0x3f | 0x80
	return u
}

// NewMachineID returns a random /etc/machine-id, which a kubelet reports as the system UUID of a board without one. Linux ignores an
// SMBIOS UUID of zeros (dmi_save_uuid), and cAdvisor then falls back to that file (GetSystemUUID). That the BMC of such a board
// still reports a UUID is an inference.
func NewMachineID() string {
	u := NewUUID()
	return hex.EncodeToString(u[:])
}

// ParseUUID parses the hyphenated form, in upper or lower case.
func ParseUUID(s string) (UUID, error) {
	var u UUID
	b, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	if err != nil || len(b) != len(u) || len(s) != 36 {
		return u, fmt.Errorf("lab: %q is not a UUID", s)
	}
	copy(u[:], b)
	return u, nil
}

// MustUUID is like [ParseUUID], but panics on an error.
func MustUUID(s string) UUID {
	u, err := ParseUUID(s)
	if err != nil {
		panic(err)
	}
	return u
}

// String returns the hyphenated lower-case form, as a kubelet reports it.
func (u UUID) String() string {
	h := hex.EncodeToString(u[:])
	return strings.Join([]string{h[:8], h[8:12], h[12:16], h[16:20], h[20:]}, "-")
}

// Swapped returns u with the bytes of each of the first three fields reversed, as SMBIOS stores them in memory.
// Many BMCs send or print the bytes in this order.
func (u UUID) Swapped() UUID {
	slices.Reverse(u[0:4])
	slices.Reverse(u[4:6])
	slices.Reverse(u[6:8])
	return u
}

// Reversed returns u with all bytes reversed, which is the order of a GUID in the IPMI specification.
func (u UUID) Reversed() UUID {
	slices.Reverse(u[:])
	return u
}
