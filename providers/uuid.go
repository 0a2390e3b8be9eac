package providers

import (
	"encoding/hex"
	"slices"
	"strings"
)

// OwnUUID gives the UUID that a machine tells of itself, or nothing when nobody has programmed it:
// then its bytes are all the same, or were counted up, as the 01, 02, 03 and so on of OpenBMC.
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

// counted tells whether each byte is as much more than the one before it.
func sequential(u []byte) bool {
	for i := range u[2:] {
		if u[i+2]-u[i+1] != u[1]-u[0] {
			return false
		}
	}
	return true
}
