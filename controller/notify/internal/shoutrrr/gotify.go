package shoutrrr

import (
	"net/http"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
)

const (
	// gotifyPlaceholder has the only form of token that the library accepts. Gotify 3 no longer issues that form.
	gotifyPlaceholder = "Aplaceholder000"
	maxRedirects      = 10
)

// prepareGotify replaces the service's token with a placeholder, and returns a function that adds the real token to a request.
func prepareGotify(s *gotify.Service) func(*http.Request) {
	token := s.Config.Token
	s.Config.Token = gotifyPlaceholder
	s.Config.Path = strings.TrimSuffix(s.Config.Path, "/") // The library appends "/message".
	s.GetHTTPClient().CheckRedirect = redirectWithinHost
	return func(r *http.Request) {
		r.URL.RawQuery = "" // Gotify would prefer the placeholder in the query to the header.
		r.Header.Set("X-Gotify-Key", token)
	}
}

// redirectWithinHost refuses a redirect that would disclose the token or drop the message.
func redirectWithinHost(next *http.Request, via []*http.Request) error {
	previous := via[len(via)-1]
	leavesHost := !strings.EqualFold(next.URL.Host, previous.URL.Host)
	dropsTLS := previous.URL.Scheme == "https" && next.URL.Scheme != "https"
	dropsMessage := next.Method != previous.Method
	loops := len(via) >= maxRedirects
	if leavesHost || dropsTLS || dropsMessage || loops {
		return http.ErrUseLastResponse
	}
	return nil
}
