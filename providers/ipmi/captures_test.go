package ipmi_test

import (
	"testing"

	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/providertest"
)

// TestCaptures replays the responses of real BMCs. CONTRIBUTING.md explains how to add a capture.
func TestCaptures(t *testing.T) {
	providertest.Captures(t, "ipmi", ipmi.New, nil)
}
