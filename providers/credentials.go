package providers

import "log/slog"

// Credentials are a username and a password. Every printed form hides the password (S13).
type Credentials struct {
	Username string
	Password string
	// Doubt explains why the credentials may be mistyped, or is empty. It quotes none of them, and
	// is reported when a login is rejected.
	Doubt string
}

const redacted = "[redacted]"

// String hides the password.
func (c Credentials) String() string { return c.Username + ":" + redacted }

// GoString hides the password from %#v.
func (c Credentials) GoString() string { return "providers.Credentials{" + c.String() + "}" }

// MarshalText hides the password from JSON, YAML and loggers that encode values.
func (c Credentials) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// LogValue hides the password from log/slog.
func (c Credentials) LogValue() slog.Value { return slog.StringValue(c.String()) }
