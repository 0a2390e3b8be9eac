package web

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
)

// Gate stands before all pages. A page that is not named as open is for those whom the
// API server lets see it; so are the pages that are added one day.
//
// It is ours because a sidecar is one more image to trust, k8s.io/apiserver brings much of the control plane, and not every
// network enforces policies. While the API server is away, nobody new gets in.
type Gate struct {
	Pages http.Handler
	// Open are the paths that everybody may ask for; one that ends with / stands for all below.
	Open []string
	// Local are further ones, for who asks for this machine by a loopback address: a browser
	// also asks for those who have written the page that it shows, by a name of theirs that
	// leads here.
	Local []string
	// Namespace gives the namespace whose workloads a path shows, and nothing for any other path. It is for those who may
	// list the pods there, whatever other pages they may see. Nil for no such path.
	Namespace func(path string) string
	Reviewer  *Reviewer
	Log       *zap.Logger

	mu sync.Mutex
	// complained is when the log last said what prevents a review.
	loggedAt time.Time
}

// ServeHTTP answers, or says why not.
func (g *Gate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	open := matchesPath(r.URL.Path, g.Open) || matchesPath(r.URL.Path, g.Local) && toLoopback(r.Host)
	status, why := g.authorize(r, open)
	if open || status != http.StatusOK {
		// Only who was let in may keep one of the few connections.
		w.Header().Set("Connection", "close")
	}
	if status == http.StatusUnauthorized {
		// A browser asks its user for the second.
		w.Header()["Www-Authenticate"] = []string{"Bearer", `Basic realm="nodefence: enter any user name, and a Kubernetes token as the password", charset="UTF-8"`}
	}
	if status != http.StatusOK {
		http.Error(w, why, status)
		return
	}
	g.Pages.ServeHTTP(w, r)
}

func matchesPath(path string, all []string) bool {
	return slices.ContainsFunc(all, func(p string) bool {
		return path == p || strings.HasSuffix(p, "/") && strings.HasPrefix(path, p)
	})
}

// toLoopback tells whether a request's Host is a loopback address, or the name of one.
func toLoopback(host string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return strings.EqualFold(host, "localhost") || net.ParseIP(strings.Trim(host, "[]")).IsLoopback()
}

// judge says whether a request goes on to the pages, and if not, why.
func (g *Gate) authorize(r *http.Request, open bool) (status int, why string) {
	if r.ContentLength != 0 {
		return http.StatusRequestEntityTooLarge, "requests must not have a body"
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return http.StatusMethodNotAllowed, "only GET and HEAD are allowed"
	}
	if open {
		return http.StatusOK, ""
	}
	token := bearer(r)
	if token == "" {
		return http.StatusUnauthorized, "a bearer token is required"
	}
	answer, err := g.review(r, token)
	switch answer {
	case Permitted:
		return http.StatusOK, ""
	case Forbidden:
		return http.StatusForbidden, "the token's user does not have permission to view this page"
	case Unknown:
		return http.StatusUnauthorized, "the API server rejected the token; it may be invalid or expired"
	}
	if r.Context().Err() == nil { // nobody hung up
		g.logReviewError(err)
	}
	return http.StatusServiceUnavailable, "cannot verify your access with the API server; try again, or check the nodefence log"
}

func (g *Gate) review(r *http.Request, token string) (Answer, error) {
	if g.Namespace != nil {
		if name := g.Namespace(r.URL.Path); name != "" {
			return g.Reviewer.ReviewPods(r.Context(), token, name)
		}
	}
	return g.Reviewer.Review(r.Context(), token, strings.ToLower(r.Method), r.URL.Path)
}

// complain says in the log what prevents a review, once a minute at most: strangers can
// ask as often as they like.
func (g *Gate) logReviewError(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.loggedAt) > time.Minute {
		g.loggedAt = time.Now()
		g.Log.Warn("refused a request because its access could not be verified", zap.Error(err))
	}
}

// bearer gives the request's token; empty when it has none. Browsers send it as a password.
func bearer(r *http.Request) string {
	if _, password, basic := r.BasicAuth(); basic {
		return strings.TrimSpace(password)
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}
