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

// isolateSDK hides the developer's own credentials and the metadata service from the SDK.
func isolateSDK(t *testing.T) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
}

// useRole sets the variables of IRSA.
func useRole(t *testing.T, sts string) {
	isolateSDK(t)
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("example"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_ENDPOINT_URL_STS", sts)
	t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/nodefence")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", token)
}

// usePodIdentity sets the variable of EKS Pod Identity.
func usePodIdentity(t *testing.T, agent string) {
	isolateSDK(t)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent)
}

// useInstanceProfile leaves the SDK only a metadata service, which is local.
func useInstanceProfile(t *testing.T, service string) {
	isolateSDK(t)
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", service)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "")
}

func withoutSecret() providers.Machine {
	m := machine(one)
	m.Credentials = providers.Credentials{}
	return m
}

// TestAmbientCredentials checks that the driver uses the SDK's credential chain if there is no Secret.
func TestAmbientCredentials(t *testing.T) {
	isolateSDK(t)
	s := account(t)
	if r := newDriver(t, s, "").Read(t.Context(), withoutSecret()); r.Failure.Kind != fencing.Unauthorized || !strings.Contains(r.Failure.Message, "ServiceAccount") {
		t.Errorf("without credentials: got failure %s (%s), want Unauthorized with advice about the ServiceAccount", r.Failure.Kind, r.Failure.Message)
	}
	t.Setenv("AWS_ACCESS_KEY_ID", key.ID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", key.Secret)
	if r := newDriver(t, s, "").Read(t.Context(), withoutSecret()); r.Power != fencing.On {
		t.Errorf("with credentials from the environment: got failure %s (%s), want On", r.Failure.Kind, r.Failure.Message)
	}
}

// A rejected login alerts immediately, and slows the readings. An outage must do neither.
func TestOutageOfACredentialSourceIsNoRejectedLogin(t *testing.T) {
	const down = 0
	stsError := func(code string) string {
		return "<ErrorResponse><Error><Code>" + code + "</Code><Message>No.</Message></Error></ErrorResponse>"
	}
	for name, x := range map[string]struct {
		use    func(*testing.T, string)
		status int
		body   string
		want   fencing.FailureKind
	}{
		"STS is unavailable":           {useRole, http.StatusServiceUnavailable, stsError("ServiceUnavailable"), fencing.Busy},
		"STS fails":                    {useRole, http.StatusInternalServerError, stsError("InternalFailure"), fencing.Busy},
		"STS throttles":                {useRole, http.StatusBadRequest, stsError("Throttling"), fencing.Busy},
		"STS cannot verify the token":  {useRole, http.StatusBadRequest, stsError("IDPCommunicationError"), fencing.Busy},
		"a gateway fails":              {useRole, http.StatusBadGateway, "<html>Bad Gateway</html>", fencing.Busy},
		"STS is down":                  {useRole, down, "", fencing.Busy},
		"STS rejects the role":         {useRole, http.StatusForbidden, stsError("AccessDenied"), fencing.Unauthorized},
		"the agent fails":              {usePodIdentity, http.StatusInternalServerError, "error getting credentials", fencing.Busy},
		"the agent throttles":          {usePodIdentity, http.StatusTooManyRequests, "Too Many Requests", fencing.Busy},
		"the agent is down":            {usePodIdentity, down, "", fencing.Busy},
		"the agent has no association": {usePodIdentity, http.StatusNotFound, "ResourceNotFoundException", fencing.Unauthorized},
		"the instance has no profile":  {useInstanceProfile, http.StatusNotFound, "", fencing.Unauthorized},
		"there is no metadata service": {useInstanceProfile, down, "", fencing.Unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(x.status)
				_, _ = io.WriteString(w, x.body)
			}))
			t.Cleanup(source.Close)
			if x.status == down {
				source.Close()
			}
			x.use(t, source.URL)
			f := newDriver(t, account(t), "").Read(t.Context(), withoutSecret()).Failure
			if advises := strings.Contains(f.Message, "assign a role"); f.Kind != x.want || advises == (x.want == fencing.Busy) {
				t.Errorf("got %s (%s), want %s, and advice about the role only without an outage", f.Kind, f.Message, x.want)
			}
		})
	}
}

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
	useRole(t, s.URL)
	options, err := json.Marshal(map[string]any{"endpoint": s.URL})
	if err != nil {
		t.Fatal(err)
	}
	read := func(ca []byte) fencing.Reading {
		d, err := aws.New(providers.Settings{Name: "lab", Options: options, Now: time.Now, TLS: providers.TLS{CA: ca}})
		if err != nil {
			t.Fatal(err)
		}
		return d.Read(t.Context(), withoutSecret())
	}
	if r := read(nil); r.Failure.Kind != fencing.Untrusted || len(requests) != 0 {
		t.Errorf("without the CA: got failure %s (%s) and requests %q, want Untrusted and no requests", r.Failure.Kind, r.Failure.Message, requests)
	}
	r := read(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	if len(requests) != 2 || !strings.Contains(requests[1], "DescribeInstances") || r.Failure.Kind == fencing.Untrusted {
		t.Errorf("with the CA: got failure %s (%s) and requests %q, want a trusted login and DescribeInstances", r.Failure.Kind, r.Failure.Message, requests)
	}
}
