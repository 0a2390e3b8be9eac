package hostport

import (
	"strings"
	"testing"
)

func TestWithPort(t *testing.T) {
	for address, want := range map[string]string{
		"bmc-1": "bmc-1:623", "bmc-1:1": "bmc-1:1", "192.0.2.1": "192.0.2.1:623", "2001:db8::1": "[2001:db8::1]:623",
		"[2001:db8::1]": "[2001:db8::1]:623", "[2001:db8::1]:8443": "[2001:db8::1]:8443", "fe80::1%eth0": "[fe80::1%eth0]:623",
	} {
		if got, err := WithPort(address, 623); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", address, got, err, want)
		}
	}
}

func TestErrorsDoNotQuoteTheAddress(t *testing.T) {
	for _, address := range []string{
		"", "s3cret:", "s3cret:0", "s3cret:65536", "s3cret:+1", ":623", "user:s3cret@bmc-1", "user:s3cret@bmc-1:623", "s3cret@bmc-1",
		"ipmi://user:s3cret@bmc-1", "bmc-1/s3cret", "s3cret bmc", "[s3cret]", "[::1", "[a:s3cret]:1", "fe80::1%s3cret/x",
	} {
		if _, _, err := Split(address); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: got %v, want an error that does not quote the address", address, err)
		}
	}
}
