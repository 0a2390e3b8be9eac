package mail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

const (
	// exchangeScope is the scope that Exchange Online requires for the client credentials grant.
	exchangeScope = "https://outlook.office365.com/.default"
	// renewBefore is how long before its expiry a token is replaced.
	renewBefore = 5 * time.Minute
)

// entraCode matches an error code of Microsoft Entra ID. The rest of its message may quote the request.
var entraCode = regexp.MustCompile(`^AADSTS\d{5,9}\b`)

// tokenSource gets access tokens with the OAuth 2.0 client credentials grant.
type tokenSource struct {
	config clientcredentials.Config
	// token is the cached token, or nil.
	token *oauth2.Token
}

// cutOAuth removes the OAuth settings from a query, because Shoutrrr 0.13.2 rejects them, and returns
// their token source. It returns nil if there are none. The keys are those of later Shoutrrr versions.
func cutOAuth(query url.Values) (*tokenSource, error) {
	c := clientcredentials.Config{
		ClientID: query.Get("clientid"), ClientSecret: query.Get("clientsecret"), TokenURL: query.Get("tokenurl"),
		Scopes: strings.Split(cmp.Or(query.Get("scopes"), exchangeScope), ","), AuthStyle: oauth2.AuthStyleInParams,
	}
	keys := len(query)
	for _, key := range []string{"clientid", "clientsecret", "tokenurl", "scopes"} {
		query.Del(key)
	}
	if len(query) == keys {
		return nil, nil
	}
	if u, err := url.Parse(c.TokenURL); err != nil || u.Scheme != "https" || u.Host == "" || c.ClientID == "" || c.ClientSecret == "" {
		return nil, sender.Failure{Text: "OAuth needs clientid, clientsecret and a tokenurl that starts with https:// in the URL", Refused: true}
	}
	return &tokenSource{config: c}, nil
}

// get returns the cached token, or a new one if that expires soon.
func (s *tokenSource) get(ctx context.Context) (string, error) {
	if s.token != nil && time.Until(s.token.Expiry) > renewBefore {
		return s.token.AccessToken, nil
	}
	client := &http.Client{
		Transport: sender.Bounded{}, Timeout: sender.Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // A redirect would forward the secret.
	}
	token, err := s.config.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		return "", tokenError(err)
	}
	s.token = token
	return token.AccessToken, nil
}

// tokenError describes a failed token request without its secrets. It is never final, because it
// does not concern the message.
func tokenError(err error) error {
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return fmt.Errorf("cannot get an OAuth token: %w", sender.Redact(err))
	}
	status := sender.StatusError(providers.Response{Status: e.Response.StatusCode, Header: e.Response.Header}, time.Now())
	f := sender.AsFailure(cmp.Or[error](status, sender.ErrUnconfirmed))
	f.Text, f.Final = strings.TrimSpace("cannot get an OAuth token: "+f.Text+" "+entraCode.FindString(e.ErrorDescription)), false
	return f
}
