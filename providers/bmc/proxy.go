package bmc

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

const (
	// farewell is how long a session may take to be closed after a call's
	// context has ended. The call itself does not wait for it.
	logOutTimeout = 500 * time.Millisecond
	// maxBytes bounds what one call may receive; one answer is bounded by
	// providers.DefaultMaxBody.
	maxBytes = 32 << 20
	// codeNoObject is the code of the answers that the exchange puts in the place
	// of those that the library could not bear.
	codeNoObject = "nodefence.NoObject"
)

var (
	errTooMuchData = errors.New("the BMC sent too much data")
	errAborted     = errors.New("aborted after an earlier failure")
)

// exchange is the network of one call. bmclib's drivers keep to no context, bound
// no answer, verify no certificate, and panic in goroutines of their own, where
// nobody can catch it, when a document is null. So they get a connection that
// ends within this process: what they ask is asked by providers.HTTP, and what
// they could not bear they never see.
type proxy struct {
	base string
	http *providers.HTTP

	mu     sync.Mutex
	ctx    context.Context // what requests live by at present
	pipes  map[net.Conn]bool
	got    int
	failed error // the first failure of a request
	closed bool
	// systems have the serial number of each system that was read, by its path, and etag is that of
	// the last one.
	systems map[string]string
	etag    string
	// trustedUntil is when the controller's certificate expires, if its date counts.
	trustedUntil time.Time
}

// newExchange makes the network to one controller. All requests go to host and
// port, whatever a driver or a redirect names: no other host sees the credentials.
func newProxy(ctx context.Context, address string, cfg *tls.Config, d *driver) *proxy {
	base := "https://" + address
	return &proxy{
		ctx: ctx, base: base, http: d.manners.HTTP(base, cfg, 0, d.front.Now), pipes: map[net.Conn]bool{}, systems: map[string]string{},
	}
}

// client is an HTTP client over the exchange. Its transport is a plain
// *http.Transport, because bmclib panics on others.
func (x *proxy) client() *http.Client {
	jar, _ := cookiejar.New(nil) // never fails
	return &http.Client{
		Jar: jar,
		// A redirected log-in is repeated without its body, and what follows
		// goes on without a session.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, // bmclib expects one; TLS is spoken by providers.HTTP
			DialTLSContext:  func(context.Context, string, string) (net.Conn, error) { return x.dial() },
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				return nil, errors.New("connections without TLS are not allowed")
			},
			DisableCompression: true,
			IdleConnTimeout:    time.Second,
		},
	}
}

// dial makes a connection whose other end is answered by forward.
func (x *proxy) dial() (net.Conn, error) {
	near, far := net.Pipe()
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.closed {
		return nil, net.ErrClosed
	}
	x.pipes[far] = true
	go x.serve(far)
	return near, nil
}

// serve answers the requests of one connection until there is no answer.
func (x *proxy) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	from := bufio.NewReader(conn)
	for {
		req, err := http.ReadRequest(from)
		if err != nil {
			return
		}
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return
		}
		a, err := x.forward(req, body)
		if err != nil {
			return
		}
		a.Header.Del("Content-Length")
		a.Header.Del("Transfer-Encoding")
		resp := http.Response{
			StatusCode: a.Status, ProtoMajor: 1, ProtoMinor: 1, Request: req, Header: a.Header,
			Body: io.NopCloser(bytes.NewReader(a.Body)), ContentLength: int64(len(a.Body)),
		}
		if resp.Write(conn) != nil {
			return
		}
	}
}

// forward asks the controller. After a request without an answer there are no
// more, except to log out: what cannot be reached is not asked dozens of times.
func (x *proxy) forward(req *http.Request, body []byte) (providers.Answer, error) {
	x.mu.Lock()
	ctx := x.ctx
	over := x.closed || x.failed != nil && req.Method != http.MethodDelete
	x.mu.Unlock()
	if over {
		return providers.Answer{}, errAborted
	}
	header := req.Header.Clone()
	header.Del("Accept-Encoding")
	// gofish asks for a new connection each time, and a TLS handshake is the most
	// that many controllers can be asked for.
	header.Del("Connection")
	if len(body) == 0 {
		body = nil
	}
	path := req.URL.EscapedPath()
	send := func(uri string) (providers.Answer, error) {
		return x.http.Do(ctx, providers.Request{Method: req.Method, URL: x.base + uri, Header: header, Body: body})
	}
	a, err := send(req.URL.RequestURI())
	if to := redfishapi.Slash(x.base, path, a.Status, a.Header.Get("Location")); err == nil && to != "" {
		a, err = send(to)
	}
	if err == nil && req.Method == http.MethodPost && x.toggleIfMatch(a.Status, header) {
		a, err = send(req.URL.RequestURI()) // neither status says that anything was done
	}
	if token := a.Header.Get("X-Auth-Token"); token != "" && req.Method == http.MethodPost {
		// gofish knows the session by its Location alone, and would leave it open.
		a.Header.Set("Location", redfishapi.SessionPath(path, a.Header, a.Body))
	}
	a.Body = redfishapi.Readable(a.Body)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.trustedUntil = a.TrustedUntil
	x.got += len(a.Body)
	if err == nil && x.got > maxBytes {
		err = errTooMuchData
	}
	if err != nil {
		if x.failed == nil {
			x.failed = fmt.Errorf("%s %s: %w", req.Method, req.URL.Path, err)
		}
		return providers.Answer{}, err
	}
	if req.Method == http.MethodGet && a.Status == http.StatusOK && strings.HasPrefix(req.URL.Path, "/redfish/") && !isObject(a.Body) {
		a.Status, a.Body = http.StatusBadGateway, noObject(req.URL.Path)
	}
	x.recordSystem(path, a)
	return a, nil
}

// otherMatch turns If-Match round where it is in the way, or is missing: some controllers demand the
// document's ETag, which the library knows from the header alone, and others cannot bear one.
func (x *proxy) toggleIfMatch(status int, header http.Header) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case status == http.StatusPreconditionFailed && header.Get("If-Match") != "":
		header.Del("If-Match")
	case status == http.StatusPreconditionRequired && header.Get("If-Match") == "" && x.etag != "":
		header.Set("If-Match", x.etag)
	default:
		return false
	}
	return true
}

// notice takes serial number and ETag out of a ComputerSystem that passes by: the library tells the
// first in an inventory only, for which it reads the whole machine.
func (x *proxy) recordSystem(path string, a providers.Answer) {
	var system struct {
		Type         string `json:"@odata.type"`
		ETag         string `json:"@odata.etag"`
		SerialNumber any
	}
	if a.Status != http.StatusOK || json.Unmarshal(a.Body, &system) != nil || !strings.HasPrefix(system.Type, "#ComputerSystem.") {
		return
	}
	serial, _ := system.SerialNumber.(string)
	x.systems[path] = strings.TrimSpace(serial)
	x.etag = system.ETag
}

func isObject(body []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) }

func noObject(path string) []byte {
	b, _ := json.Marshal(map[string]any{"error": map[string]string{
		"code": codeNoObject, "message": "GET " + path + ": expected a JSON object, but got a web page, null or an empty response",
	}}) // texts always encode
	return b
}

// lingerOn lets the exchange live a little beyond its context, to close the
// session.
func (x *proxy) extendForLogOut() context.CancelFunc {
	ctx, cancel := context.WithTimeout(context.Background(), logOutTimeout)
	x.mu.Lock()
	x.ctx = ctx
	x.mu.Unlock()
	return cancel
}

// close ends every connection.
func (x *proxy) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	for c := range x.pipes {
		_ = c.Close()
	}
	x.http.Close()
}

// failure is why a request had no answer, or nil.
func (x *proxy) failure() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.failed
}

// forgetSystem has only count what is read from now on.
func (x *proxy) forgetSystem() {
	x.mu.Lock()
	defer x.mu.Unlock()
	clear(x.systems)
	x.etag = ""
}

// systemSerial is the serial number of the system that was read, or empty when there were several: the
// library refuses to choose among them.
func (x *proxy) systemSerial() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.systems) != 1 {
		return ""
	}
	for _, serial := range x.systems {
		return serial
	}
	return ""
}

// trust is when the controller's certificate expires, if its date counts.
func (x *proxy) certificateExpiry() time.Time {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.trustedUntil
}

// forgive lets requests through again, to see what became of a command whose
// answer was lost.
func (x *proxy) clearFailure() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.failed = nil
}
