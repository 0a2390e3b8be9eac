package providers_test

import (
	"testing"

	"github.com/nodefence/nodefence/providers"
)

func TestOwnUUID(t *testing.T) {
	const own = "4c4c4544-0035-3410-8050-c6c04f314733"
	for uuid, want := range map[string]string{
		own: own, "": "", "no UUID": "no UUID",
		"01020304-0506-0708-090a-0b0c0d0e0f10": "", "04030201-0605-0807-090a-0b0c0d0e0f10": "", "100F0E0D-0C0B-0A09-0807-060504030201": "",
		"00000000-0000-0000-0000-000000000000": "", "00112233-4455-6677-8899-aabbccddeeff": "",
		"01020304-0506-0708-090a-0b0c0d0e0f11": "01020304-0506-0708-090a-0b0c0d0e0f11",
	} {
		if got := providers.OwnUUID(uuid); got != want {
			t.Errorf("%s: got %q, want %q", uuid, got, want)
		}
	}
}
