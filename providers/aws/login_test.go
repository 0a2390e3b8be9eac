package aws_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
)

// TestTLSInterceptingProxy checks that tls.caFile applies to STS as well as EC2, because a proxy intercepts both.
func TestTLSInterceptingProxy(t *testing.T) {
	var requests []string
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests = append(requests, string(body))
		if strings.Contains(string(body), "AssumeRoleWithWebIdentity") {
			_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>`+
				`<AccessKeyId>ASIAEXAMPLE</AccessKeyId><SecretAccessKey>example</SecretAccessKey><SessionToken>example</SessionToken><Expiration>%s</Expiration>`+
				`</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
			return
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(s.Close)
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("example"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_STS": s.URL, "AWS_REGION": "eu-west-1",
		"AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/nodefence", "AWS_WEB_IDENTITY_TOKEN_FILE": token,
		"AWS_CONFIG_FILE": token + "-none", "AWS_SHARED_CREDENTIALS_FILE": token + "-none", "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "",
	} {
		t.Setenv(name, value)
	}
	options, err := json.Marshal(map[string]any{"endpoint": s.URL})
	if err != nil {
		t.Fatal(err)
	}
	read := func(ca []byte) fencing.Reading {
		d, err := aws.New(providers.Settings{Name: "lab", Options: options, Now: time.Now, TLS: providers.TLS{CA: ca}})
		if err != nil {
			t.Fatal(err)
		}
		m := machine(one)
		m.Credentials = providers.Credentials{}
		return d.Read(t.Context(), m)
	}
	if r := read(nil); r.Failure.Kind != fencing.Untrusted || len(requests) != 0 {
		t.Errorf("without the CA: got failure %s (%s) and requests %q, want Untrusted and no requests", r.Failure.Kind, r.Failure.Message, requests)
	}
	r := read(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	if len(requests) != 2 || !strings.Contains(requests[1], "DescribeInstances") || r.Failure.Kind == fencing.Untrusted {
		t.Errorf("with the CA: got failure %s (%s) and requests %q, want a trusted login and DescribeInstances", r.Failure.Kind, r.Failure.Message, requests)
	}
}
