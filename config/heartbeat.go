package config

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Heartbeat is the URL of a [dead man's switch](notifications.md#detect-that-nodefence-is-down), which the leader requests every
// minute while it can work. Set exactly one field.
type Heartbeat struct {
	// From is the source of the URL, under the key `url`. Default: none.
	From CredentialSource `json:"credentials,omitzero"`
	// URL is the http or https URL, if it need not be kept secret. Default: none.
	URL string `json:"url,omitempty"`
}

func validateHeartbeat(c *Configuration, p *problems) {
	if _, given := p.lines["heartbeat"]; !given || p.brokenWithin("heartbeat") {
		return
	}
	h := c.Heartbeat
	switch _, hasSource := p.lines["heartbeat.credentials"]; {
	case hasSource == (h.URL != ""):
		p.add("heartbeat", "must have exactly one of %s", quoteAll([]string{"credentials", "url"}))
	case hasSource:
		validateSource(c, h.From, "heartbeat.credentials", p)
	default:
		validateURL(h.URL, "heartbeat.url", p)
	}
	if s := h.From.Secret; s != nil {
		validateSecretName(s.Name, "heartbeat.credentials.secret.name", p)
	}
}

// Endpoint returns the URL to request, or nil if no heartbeat is configured. It does not cache. Errors do not contain the URL (S13).
func (h Heartbeat) Endpoint(ctx context.Context, secrets SecretGetter) (*url.URL, error) {
	if h == (Heartbeat{}) {
		return nil, nil
	}
	c, err := h.From.credentials(ctx, secrets, urlKey)
	if err != nil {
		return nil, fmt.Errorf("heartbeat: %w", err)
	}
	u, err := url.Parse(h.URL + strings.TrimSpace(c.Password)) // One of them is empty.
	if err != nil || !isHTTP(u) {
		return nil, errors.New("heartbeat: " + h.From.String() + " must contain a URL that begins with http:// or https://")
	}
	return u, nil
}

func isHTTP(u *url.URL) bool { return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" }
