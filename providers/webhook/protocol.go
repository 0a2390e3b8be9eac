package webhook

import (
	"bytes"
	"crypto/hmac"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// version is the protocol version, which is part of each message and signature.
const version = 1

// maxSkew bounds the difference between both ends' clocks.
const maxSkew = time.Minute

// requestBody omits the expected identity, because an endpoint that echoed it would prove nothing.
type requestBody struct {
	Version int    `json:"version"`
	Action  string `json:"action"`
	Machine string `json:"machine"`
	Node    string `json:"node"`
	// Identity is set in commands to what the endpoint just reported. The endpoint must reject a
	// mismatch.
	Identity *identity `json:"identity,omitempty"`
}

type identity struct {
	UUID       string `json:"uuid,omitempty"`
	Serial     string `json:"serial,omitempty"`
	InstanceID string `json:"instanceID,omitempty"`
}

type responseBody struct {
	Version  int       `json:"version"`
	Nonce    string    `json:"nonce"`
	Machine  string    `json:"machine"`
	Power    string    `json:"power"`
	Identity *identity `json:"identity"`
	// AgeSeconds is how long ago the endpoint queried the machine.
	AgeSeconds *float64 `json:"ageSeconds"`
	// MayPowerOff is whether the key permits power commands.
	MayPowerOff *bool `json:"mayPowerOff"`

	raw string
}

func signRequest(url string, q requestBody, c providers.Credentials, nonce string, now time.Time) (providers.Request, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return providers.Request{}, providers.Problemf(fencing.Misconfigured, "cannot encode the request: %v", err)
	}
	header := providers.SignedHeader(c, "question", nonce, now, body)
	header.Set("Content-Type", "application/json")
	return providers.Request{Method: http.MethodPost, URL: url, Body: body, Header: header}, nil
}

// verifyResponse decodes a response if it is signed for this request.
func verifyResponse(web providers.Response, q requestBody, c providers.Credentials, nonce string) (responseBody, error) {
	at := web.Header.Get(providers.HeaderTime)
	want := providers.Sign(c.Password, "answer", at, nonce, web.Body)
	if !hmac.Equal([]byte(want), []byte(web.Header.Get(providers.HeaderSignature))) {
		return responseBody{}, untrusted("the response is not signed with the key for this request: another service responded, or an old response was replayed")
	}
	seconds, err := strconv.ParseInt(at, 10, 64)
	if skew := time.Unix(seconds, 0).Sub(web.AnsweredAt).Abs(); err != nil || skew > maxSkew {
		return responseBody{}, untrusted("the response's timestamp (%s) is invalid or too far from the local time: synchronize the clocks of both ends", providers.Sanitize(at))
	}
	a := responseBody{raw: string(web.Body)}
	d := json.NewDecoder(bytes.NewReader(web.Body))
	if err := d.Decode(&a); err != nil {
		return responseBody{}, malformed("the response does not follow the protocol: %v", err)
	}
	switch _, err := d.Token(); {
	case !errors.Is(err, io.EOF):
		return responseBody{}, malformed("the response has more than one JSON value")
	case a.Version != version:
		return responseBody{}, malformed("the response has version %d, expected %d", a.Version, version)
	case a.Nonce != nonce, a.Machine != q.Machine:
		return responseBody{}, malformed("the response belongs to another request: it must repeat the nonce and machine fields")
	}
	return a, nil
}

func untrusted(format string, args ...any) *providers.Problem {
	return providers.Problemf(fencing.Untrusted, format, args...)
}

func malformed(format string, args ...any) *providers.Problem {
	return providers.Problemf(fencing.Malformed, format, args...)
}

// states maps the protocol's power states. Any other is Unknown.
var states = map[string]fencing.PowerState{
	"On": fencing.On, "Off": fencing.Off, "PoweringOn": fencing.PoweringOn, "PoweringOff": fencing.PoweringOff, "Suspended": fencing.Suspended,
}

func (b responseBody) state() (fencing.PowerState, error) {
	power, ok := states[b.Power]
	switch {
	case !b.hasAge():
		return fencing.Unknown, malformed("the response has no valid ageSeconds: set it to 0 if the machine was just queried")
	case b.Power == "Unknown":
		return fencing.Unknown, providers.Problemf(fencing.Failed, "the endpoint reports the state as Unknown")
	case !ok:
		return fencing.Unknown, malformed("the response has the state %q, which is not one of On, Off, PoweringOn, PoweringOff, Suspended, Unknown", providers.Sanitize(b.Power))
	}
	return power, nil
}

// maxAge bounds ageSeconds. A proof needs far fresher states.
const maxAge = 24 * time.Hour

func (b responseBody) hasAge() bool {
	return b.AgeSeconds != nil && *b.AgeSeconds >= 0 && *b.AgeSeconds <= maxAge.Seconds()
}

func (b responseBody) age() time.Duration {
	if !b.hasAge() {
		return 0 // state rejects it
	}
	return time.Duration(*b.AgeSeconds * float64(time.Second))
}

func (b responseBody) identity() fencing.Identity {
	if b.Identity == nil {
		return fencing.Identity{}
	}
	return fencing.Identity{UUID: providers.Sanitize(b.Identity.UUID), Serial: providers.Sanitize(b.Identity.Serial), InstanceID: providers.Sanitize(b.Identity.InstanceID)}
}

func (b responseBody) permission() (fencing.Permission, string) {
	switch {
	case b.MayPowerOff == nil:
		return fencing.PermissionUnknown, ""
	case *b.MayPowerOff:
		return fencing.Permitted, "the endpoint lets this key power the machine off"
	}
	return fencing.Denied, "the endpoint does not let this key power the machine off"
}

// statusProblem classifies an error response. It needs no signature, because it can only cause a
// failure.
func statusProblem(web providers.Response, c providers.Credentials, now time.Time) *providers.Problem {
	kinds := map[int]struct {
		kind   fencing.FailureKind
		advice string
	}{
		http.StatusUnauthorized:       {fencing.Unauthorized, "the endpoint rejected the key, or its clock differs from nodefence's"},
		http.StatusForbidden:          {fencing.Forbidden, "the key lacks permission for this action"},
		http.StatusNotFound:           {fencing.NotFound, "the endpoint does not know this machine, or the URL is wrong. Not found does not mean powered off"},
		http.StatusConflict:           {fencing.WrongMachine, "the address now refers to a different machine"},
		http.StatusTooManyRequests:    {fencing.Busy, "the endpoint's rate limit was exceeded"},
		http.StatusServiceUnavailable: {fencing.Busy, "the endpoint is not ready"},
	}
	k, ok := kinds[web.Status]
	if !ok {
		k.kind = fencing.Failed
		k.advice = "the endpoint failed"
	}
	p := providers.Problemf(k.kind, "%s (status %d)", k.advice, web.Status)
	var said struct {
		Error string `json:"error"`
	}
	if json.Unmarshal(web.Body, &said) == nil && said.Error != "" {
		p.Text += ": " + providers.Sanitize(providers.WithoutSecrets(said.Error, c.Password))
	}
	p.RetryAfter = providers.RetryAfter(web.Header, now)
	p.Refused = ok && web.Status < http.StatusInternalServerError
	p.Throttled = web.Status == http.StatusTooManyRequests
	return p
}
