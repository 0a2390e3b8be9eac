package redfishbmc

import "net/http"

// Quirks of accounts, from openbmc/bmcweb 7debb89 (dbus_privileges.hpp and redfish_sessions.hpp).
var (
	// ExpiredPassword accepts the login, and forbids everything else.
	ExpiredPassword = Quirk{Name: "ExpiredPassword", area: Everything &^ (AreaRoot | AreaSessions), answer: func(c *call) bool {
		c.fail(http.StatusForbidden, "Base.1.19.PasswordChangeRequired", "The password must be changed first.")
		return true
	}}
	// UserLookupFails responds with status 500 to every request that needs an account. A login still opens a session.
	UserLookupFails = Quirk{Name: "UserLookupFails", area: Everything &^ AreaRoot, answer: func(c *call) bool {
		if c.r.Method == http.MethodPost && c.path == sessionsPath {
			c.w = failingWriter{c.w}
			return false
		}
		c.write(http.StatusInternalServerError, nil)
		return true
	}}
)

// failingWriter replaces the status of a response with 500.
type failingWriter struct{ http.ResponseWriter }

func (w failingWriter) WriteHeader(int) { w.ResponseWriter.WriteHeader(http.StatusInternalServerError) }
