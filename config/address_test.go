package config

import "testing"

// TestCanonicalAddress checks that different spellings of one address are equal, and that the addresses of different
// machines are not.
func TestCanonicalAddress(t *testing.T) {
	for _, same := range [][]string{
		{"10.0.0.5", "https://10.0.0.5", "HTTPS://10.0.0.5:443/", "10.0.0.5:623", "http://10.0.0.5:80", "::ffff:10.0.0.5", " 10.0.0.5 "},
		{"bmc-1.example.com", "https://BMC-1.example.com./", "BMC-1.EXAMPLE.COM:443"},
		{"[2001:db8::1]", "https://[2001:DB8:0::1]:443", "2001:db8::1", "[2001:db8::1]:623"},
		{"https://enclosure/redfish/v1/Systems/1", "enclosure/redfish/v1/Systems/1/"},
		{"aws:///eu-west-1a/i-0abc", "aws:///eu-west-1a/i-0abc/"},
	} {
		for _, s := range same {
			if CanonicalAddress(s) != CanonicalAddress(same[0]) {
				t.Errorf("%q normalises to %q and %q to %q, want them equal", s, CanonicalAddress(s), same[0], CanonicalAddress(same[0]))
			}
		}
	}
	others := map[string]string{}
	for _, s := range []string{"", "10.0.0.5", "10.0.0.6", "10.0.0.5:8443", "bmc-1", "bmc-10", "enclosure/redfish/v1/Systems/1", "enclosure/redfish/v1/Systems/2", "aws:///eu-west-1a/i-0abc", "aws:///eu-west-1a/i-0abd"} {
		if before, is := others[CanonicalAddress(s)]; is {
			t.Errorf("%q and %q normalise to the same address, want them distinct", before, s)
		}
		others[CanonicalAddress(s)] = s
	}
}
