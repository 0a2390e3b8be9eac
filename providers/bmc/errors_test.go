package bmc

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/stmcginnis/gofish/common"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// FuzzParseRefusal checks that every error response has a failure kind.
func FuzzParseRefusal(f *testing.F) {
	f.Add(503, []byte(`{"error":{"code":"x","@Message.ExtendedInfo":[{"MessageId":"IDRAC.2.8.RAC0218"}]}}`))
	f.Add(0, []byte(`null`))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		var e *common.Error
		if !errors.As(common.ConstructError(status, body), &e) {
			return
		}
		if kind, _ := parseRefusal(e, providers.Sanitize); kind == fencing.NoFailure {
			t.Errorf("HTTP %d %s: got NoFailure, want a failure", status, body)
		}
	})
}

// TestRedact checks that the password is redacted in every encoding in which a BMC could echo it.
func TestRedact(t *testing.T) {
	const pass = `s3cret/&+"x`
	s := &session{creds: providers.Credentials{Username: "fencer", Password: pass}}
	quoted, _ := json.Marshal(pass)
	for _, text := range []string{pass, string(quoted), "a%2Fs3cret%2F%26%2B%22xb", "czNjcmV0LyYrIng=", "ZmVuY2VyOnMzY3JldC8mKyJ4"} {
		if got := s.redact("before " + text + " after"); strings.Contains(got, "s3cret") || strings.Contains(got, "czNjcmV0") || strings.Contains(got, "ZmVuY2Vy") || !strings.Contains(got, "after") {
			t.Errorf("redacting %s: got %q, want the surrounding text without the password", text, got)
		}
	}
}
