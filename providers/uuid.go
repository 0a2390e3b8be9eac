package providers

import (
	"encoding/hex"
	"slices"
	"strings"
)

// OwnUUID returns uuid, or "" if it was never programmed. The bytes of such a UUID are equal or
// sequential, like OpenBMC's 01, 02, 03.
func OwnUUID(uuid string) string {
	u, err := hex.DecodeString(strings.ReplaceAll(uuid, "-", ""))
	if err != nil || len(u) != 16 {
		return uuid
	}
	swapped := slices.Clone(u)
	slices.Reverse(swapped[0:4])
	slices.Reverse(swapped[4:6])
	slices.Reverse(swapped[6:8])
	if sequential(u) || sequential(swapped) {
		return ""
	}
	return uuid
}

// sequential reports whether consecutive bytes differ by a constant.
func sequential(u []byte) bool {
	for i := range u[2:] {
		if u[i+2]-u[i+1] != u[1]-u[0] {
			return false
		}
	}
	return true
}
