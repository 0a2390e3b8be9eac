package ui

import (
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"
	"strings"
)

// problemPage is the data of problem.html.
type problemPage struct {
	Status int
	// Why explains a refusal.
	Why string
	// Namespace is the namespace in the address, or empty. The viewer may have access to no other page.
	Namespace string
}

// Welcomes reports whether the page is the first that the owner of a workload sees, because / leads to the overview.
func (p problemPage) Welcomes() bool { return p.Status == http.StatusForbidden && p.Namespace == "" }

// fail turns the frame into a page that explains an HTTP status.
func (f *frame) fail(status int, why string) {
	page := problemPage{Status: status, Why: why, Namespace: f.Namespace}
	f.template, f.Title, f.Page = "problem", "Page not available", page
	if page.Welcomes() {
		f.Title = "Choose a namespace"
	}
	f.Static = status != http.StatusBadGateway
}

// Refuse answers a request whose client may not see the page, or whose access cannot be verified. A browser gets advice with the explanation, and any other
// client only the explanation. Neither reveals anything about the cluster.
func Refuse(w http.ResponseWriter, r *http.Request, status int, why string) {
	f := newFrame(r)
	f.Refused = true
	f.fail(status, why)
	if !strings.Contains(r.Header.Get("Accept"), "text/html") || f.render(w, status) != nil {
		http.Error(w, why, status)
	}
}

// Style returns the style sheet for a refusal to include, because its viewer would be refused that file too.
func (frame) Style() template.CSS { return template.CSS(style) } //nolint:gosec // it is our own file

// styleHash is the source expression with which the content security policy permits Style.
var styleHash = func() string {
	sum := sha256.Sum256([]byte(style))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}()
