package check

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
)

// TestCapturable checks that captureOptions rejects an unknown provider and a driver that cannot be captured.
func TestCapturable(t *testing.T) {
	cfg := &config.Configuration{Providers: []config.Provider{{Name: "bmcs", DriverName: "ipmi", Options: []byte(`{"port":624}`)}, {Name: "cloud", DriverName: "aws"}}}
	for provider, wantError := range map[string]string{"bmcs": "", "cloud": "aws", "none": "no provider none"} {
		options, err := captureOptions(cfg, provider)
		if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) || err == nil && string(options) != `{"port":624}` {
			t.Errorf("%s: got %s, %v; want the error %q, or the options if that is empty", provider, options, err, wantError)
		}
	}
}
