package redfishbmc

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Invalid responses. Most apply to the ComputerSystem by default.
var (
	// HTMLBody returns 200 with a web page, like a login page or a proxy.
	HTMLBody = Quirk{Name: "HTMLBody", area: AreaSystem, answer: func(c *call) bool {
		c.w.Header().Set("Content-Type", "text/html")
		c.write(http.StatusOK, []byte("<!DOCTYPE html><html><body>Please log in. PowerState: Off</body></html>"))
		return true
	}}
	// NullBody returns 200 with JSON null, like a service whose backend is down.
	NullBody = raw("NullBody", "null")
	// EmptyBody returns 200 without a body.
	EmptyBody = raw("EmptyBody", "")
	// EmptyObject returns 200 with {}.
	EmptyObject = raw("EmptyObject", "{}")
	// TruncatedJSON returns half the document in a complete HTTP response, like a BMC whose buffer
	// is too small.
	TruncatedJSON = Quirk{Name: "TruncatedJSON", area: AreaSystem, body: func(_ *call, b []byte) []byte { return b[:len(b)/2] }}
	// CutHalfway closes the connection in mid-response, like a crashing web server.
	CutHalfway = Quirk{Name: "CutHalfway", area: AreaSystem, answer: cutHalfway}
	// CutAtOnce closes the connection without a response.
	CutAtOnce = Quirk{Name: "CutAtOnce", area: Everything, answer: func(c *call) bool { c.cut(); return true }}
	// LoginAnswerLost evaluates a login, and closes the connection without a response.
	LoginAnswerLost = Quirk{Name: "LoginAnswerLost", area: AreaSessions, answer: loseLoginAnswer}
	// Megabyte prepends a megabyte of spaces to a valid response.
	Megabyte = Quirk{Name: "Megabyte", area: AreaSystem, body: func(_ *call, b []byte) []byte {
		return append(blanks(1<<20), b...)
	}}
	// EndlessBody returns a response that never ends.
	EndlessBody = Quirk{Name: "EndlessBody", area: AreaSystem, answer: endless}
	// HangForever accepts the request and never responds, the most common BMC failure.
	HangForever = Quirk{Name: "HangForever", area: Everything, answer: func(c *call) bool {
		// The server detects a disconnect only after the body has been read.
		_, _ = io.Copy(io.Discard, c.r.Body)
		<-c.r.Context().Done()
		c.cut()
		return true
	}}
)

// Error responses.
var (
	// Unauthorized returns 401 for any credentials, as for a locked account.
	Unauthorized = Quirk{Name: "Unauthorized", area: Everything &^ AreaRoot, answer: func(c *call) bool { c.unauthorized(); return true }}
	// Forbidden returns 403, as for an account without the privilege.
	Forbidden = Quirk{Name: "Forbidden", area: AreaSystem, answer: func(c *call) bool { c.forbidden(); return true }}
	// NotFound returns 404, like a BMC that is still building its inventory.
	NotFound = Quirk{Name: "NotFound", area: AreaSystem, answer: func(c *call) bool { c.notFound(); return true }}
	// InternalError returns 500.
	InternalError = status("InternalError", http.StatusInternalServerError, "Base.1.8.InternalError")
	// HPENotReady is iLO's "retry later" while the host initializes.
	HPENotReady = status("HPENotReady", http.StatusServiceUnavailable, "iLO.2.14.ResourceNotReadyRetry")
	// IDRACNotReady is iDRAC's 400 for a valid request after its own restart.
	IDRACNotReady = status("IDRACNotReady", http.StatusBadRequest, "IDRAC.2.8.SWC0700")
	// SessionLimit rejects logins because no session is free.
	SessionLimit = Quirk{Name: "SessionLimit", area: AreaSessions, answer: func(c *call) bool {
		if c.r.Method != http.MethodPost {
			return false
		}
		c.sessionLimit()
		return true
	}}
	// BasicAuthNeedsASession rejects basic authentication because no session is free. An iLO opens a session for each such request.
	BasicAuthNeedsASession = refusingBasicAuth("BasicAuthNeedsASession", func(c *call) {
		c.fail(http.StatusBadRequest, "Base.1.8.CreateLimitReachedForResource", "The create operation failed because the resource has reached the limit of possible resources.")
	})
	// BasicAuthUnauthorized and BasicAuthForbidden reject basic authentication with any password, like a BMC on which it is disabled.
	BasicAuthUnauthorized = refusingBasicAuth("BasicAuthUnauthorized", (*call).unauthorized)
	BasicAuthForbidden    = refusingBasicAuth("BasicAuthForbidden", (*call).forbidden)
	// SessionDeleteFails returns 500 for a logout and keeps the session.
	SessionDeleteFails = Quirk{Name: "SessionDeleteFails", area: AreaSessions, answer: func(c *call) bool {
		if c.r.Method != http.MethodDelete {
			return false
		}
		c.fail(http.StatusInternalServerError, "Base.1.8.InternalError", "The request failed due to an internal service error.")
		return true
	}}
)

func refusingBasicAuth(name string, refuse func(*call)) Quirk {
	return Quirk{Name: name, area: Everything &^ AreaRoot, answer: func(c *call) bool {
		_, _, basic := c.r.BasicAuth()
		if basic {
			refuse(c)
		}
		return basic
	}}
}

// UnauthorizedNowAndThen returns 401 for every nth request despite valid credentials, as iLO does
// under load.
func UnauthorizedNowAndThen(n int64) Quirk {
	var count atomic.Int64
	return Quirk{Name: "UnauthorizedNowAndThen", area: Everything &^ AreaRoot, answer: func(c *call) bool {
		if count.Add(1)%n != 0 {
			return false
		}
		c.unauthorized()
		return true
	}}
}

// Unavailable returns 503 with Retry-After while the service root works, like a BMC that is still
// starting.
func Unavailable(retryAfter time.Duration) Quirk {
	return Quirk{Name: "Unavailable", area: AreaSystem, answer: func(c *call) bool {
		c.w.Header().Set("Retry-After", strconv.Itoa(int(retryAfter.Round(time.Second)/time.Second)))
		c.fail(http.StatusServiceUnavailable, "Base.1.8.ServiceTemporarilyUnavailable",
			fmt.Sprintf("The service is temporarily unavailable. Retry in %d seconds.", int(retryAfter.Seconds())))
		return true
	}}
}

// Redirect redirects (301, 302, 307 or 308) to the same path on another host, like a load balancer
// or an attacker.
func Redirect(status int, base string) Quirk {
	return Quirk{Name: "Redirect", area: AreaSystem, answer: func(c *call) bool {
		c.w.Header().Set("Location", base+c.r.URL.Path)
		c.write(status, nil)
		return true
	}}
}

// SessionRedirect redirects the login. A client that follows a 301 turns the POST into a GET, and
// may continue without a session.
func SessionRedirect(status int, base string) Quirk {
	q := Redirect(status, base).At(AreaSessions)
	q.Name = "SessionRedirect"
	return q
}

// PostNeedsTrailingSlash redirects a POST to the same path with a trailing slash.
var PostNeedsTrailingSlash = Quirk{Name: "PostNeedsTrailingSlash", area: Everything, answer: func(c *call) bool {
	if c.r.Method != http.MethodPost || c.r.URL.Path != c.path {
		return false
	}
	c.w.Header().Set("Location", c.path+"/")
	c.write(http.StatusPermanentRedirect, nil)
	return true
}}

// Slow delays every response, like a busy BMC.
func Slow(d time.Duration) Quirk {
	return Quirk{Name: "Slow", area: Everything, answer: func(c *call) bool {
		// Do not respond after the client or the service has gone.
		if c.b.sleep(c.r.Context(), d) {
			return false
		}
		c.cut()
		return true
	}}
}

// CrashesWhenPolled restarts the BMC if it gets more than n requests within the given time, as some
// real BMCs do.
func CrashesWhenPolled(n int, within, down time.Duration) Quirk {
	var mu sync.Mutex
	var recent []time.Time
	return Quirk{Name: "CrashesWhenPolled", area: Everything, answer: func(c *call) bool {
		mu.Lock()
		now := time.Now()
		for len(recent) > 0 && now.Sub(recent[0]) > within {
			recent = recent[1:]
		}
		recent = append(recent, now)
		crash := len(recent) > n
		if crash {
			recent = nil
		}
		mu.Unlock()
		if crash {
			c.b.RestartBMC(down, 0)
			c.cut()
		}
		return crash
	}}
}

func raw(name, body string) Quirk {
	return Quirk{Name: name, area: AreaSystem, answer: func(c *call) bool {
		c.w.Header().Set("Content-Type", "application/json")
		c.write(http.StatusOK, []byte(body))
		return true
	}}
}

func status(name string, code int, id string) Quirk {
	return Quirk{Name: name, area: AreaSystem, answer: func(c *call) bool {
		c.fail(code, id, "The resource is not ready. Retry the request later.")
		return true
	}}
}

func blanks(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = ' '
	}
	return b
}

func loseLoginAnswer(c *call) bool {
	if c.r.Method != http.MethodPost {
		return false
	}
	unheard := *c
	unheard.w = httptest.NewRecorder()
	if unheard.authenticate() {
		unheard.route()
	}
	c.status(0)
	c.cut()
	return true
}

// cutHalfway sends less than its Content-Length.
func cutHalfway(c *call) bool {
	c.w.Header().Set("Content-Type", "application/json")
	c.w.Header().Set("Content-Length", "1000")
	c.w.WriteHeader(http.StatusOK)
	_, _ = c.w.Write([]byte(`{"@odata.id":"` + c.path + `","PowerState":"Off",`))
	_ = http.NewResponseController(c.w).Flush()
	c.cut()
	return true
}

// endless sends spaces until the client disconnects or the service stops.
func endless(c *call) bool {
	c.w.Header().Set("Content-Type", "application/json")
	c.w.WriteHeader(http.StatusOK)
	chunk := blanks(1 << 16)
	for c.r.Context().Err() == nil {
		if _, err := c.w.Write(chunk); err != nil {
			break
		}
	}
	return true
}
