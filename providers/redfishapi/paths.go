package redfishapi

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"strings"
	"unicode"
)

// Root is where every Redfish service begins (DSP0266 section 6.3).
const Root = "/redfish/v1/"

// LocalPath takes only the path of a resource on the same endpoint. What
// endpoints link to passes through here too: a link to another host would carry
// our token there. A path is used as it was given, and what is encoded in it must
// not change where it leads.
func LocalPath(s string) (string, bool) {
	plain, err := url.PathUnescape(s)
	switch {
	case err != nil, len(s) > 512, !strings.HasPrefix(s, Root), strings.TrimSuffix(plain, "/") != path.Clean(plain):
		return "", false
	case strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' }), strings.ContainsAny(s, `?#\`):
		return "", false
	case strings.ContainsFunc(plain, unicode.IsControl), strings.ContainsAny(plain, `?#\%`), strings.Count(plain, "/") != strings.Count(s, "/"):
		return "", false
	}
	return s, true
}

// SamePath tells whether two paths lead to the same resource: some endpoints add a
// slash, or encode in one place what they do not in another.
func SamePath(a, b string) bool {
	plain := func(s string) string {
		if p, err := url.PathUnescape(s); err == nil {
			s = p
		}
		return strings.TrimSuffix(s, "/")
	}
	return plain(a) == plain(b)
}

// SessionPath is where the session is that an answer to a log-in at path has opened.
// Some give a URL with a host of their own liking, or one relative to nothing that is
// there: then the session's Id names it among all sessions.
func SessionPath(path string, header http.Header, body []byte) string {
	var session struct {
		At string `json:"@odata.id"`
		ID string `json:"Id"`
	}
	_ = json.Unmarshal(body, &session) // one without a body has its Location
	location, err := url.Parse(header.Get("Location"))
	if err != nil {
		location = &url.URL{}
	}
	last := location.EscapedPath()
	last = last[strings.LastIndexByte(last, '/')+1:]
	all := strings.TrimSuffix(path, "/") + "/"
	for _, at := range []string{location.EscapedPath(), session.At, all + url.PathEscape(session.ID), all + last} {
		if p, ok := LocalPath(at); ok && p != Root && !SamePath(p, path) {
			return p
		}
	}
	return ""
}

// Redirect is where an answer from the endpoint at base (scheme and authority) redirects
// to: a path on the same endpoint, or else the host in words.
func Redirect(base string, status int, location string) (path, host string, ok bool) {
	if status < 300 || status >= 400 {
		return "", "", false
	}
	from, err := url.Parse(base)
	if err != nil {
		return "", "somewhere", true
	}
	to, err := from.Parse(location)
	switch {
	case err != nil || location == "":
		return "", "an invalid location", true
	case to.Scheme != from.Scheme || authority(to) != authority(from) || to.User != nil || to.RawQuery != "":
		return "", to.Scheme + "://" + to.Host, true
	}
	if p, ok := LocalPath(to.EscapedPath()); ok {
		return p, from.Host, true
	}
	return "", from.Host + ", outside of Redfish", true
}

// authority is host and port, whether the port is named or not.
func authority(u *url.URL) string {
	port := u.Port()
	if port == "" {
		port = map[string]string{"https": "443", "http": "80"}[u.Scheme]
	}
	return strings.ToLower(u.Hostname()) + " " + port
}

// Slash is where a redirect leads that differs from path by its last slash alone, or
// empty: then the endpoint has done nothing yet, whatever was asked. 303 (RFC 9110
// section 15.4.4) tells of a result elsewhere, and asks for no repetition.
func Slash(base, path string, status int, location string) string {
	to, _, _ := Redirect(base, status, location)
	if status == http.StatusSeeOther || to == path || strings.TrimSuffix(to, "/") != strings.TrimSuffix(path, "/") {
		return ""
	}
	return to
}
