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

// FuzzParseRefusal: an answer that is no success has a kind and words.
func FuzzParseRefusal(f *testing.F) {
	f.Add(503, []byte(`{"error":{"code":"x","@Message.ExtendedInfo":[{"MessageId":"IDRAC.2.8.RAC0218"}]}}`))
	f.Add(0, []byte(`null`))
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		var e *common.Error
		if !errors.As(common.ConstructError(status, body), &e) {
			return
		}
		if kind, _ := parseRefusal(e, providers.CleanRaw); kind == fencing.NoFailure {
			t.Errorf("%d %s is no failure", status, body)
		}
	})
}

// TestScrub: the password in the forms in which an endpoint could send it back.
func TestScrub(t *testing.T) {
	const pass = `s3cret/&+"x`
	s := &session{creds: providers.Credentials{Username: "fencer", Password: pass}}
	quoted, _ := json.Marshal(pass)
	for _, text := range []string{pass, string(quoted), "a%2Fs3cret%2F%26%2B%22xb", "czNjcmV0LyYrIng=", "ZmVuY2VyOnMzY3JldC8mKyJ4"} {
		if got := s.redact("before " + text + " after"); strings.Contains(got, "s3cret") || strings.Contains(got, "czNjcmV0") || strings.Contains(got, "ZmVuY2Vy") || !strings.Contains(got, "after") {
			t.Errorf("%s: %s", text, got)
		}
	}
}
