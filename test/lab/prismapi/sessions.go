package prismapi

import (
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
	"time"
)

const (
	sessionCookie = "NTNX_IAM_SESSION"
	// sessionLifetime is counted from the login.
	sessionLifetime = 15 * time.Minute
)

type session struct {
	account Account
	until   time.Time
}

// Logins counts the requests with a password, including rejected ones.
func (s *Server) Logins() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.logins
}

// EndSessions invalidates all cookies.
func (s *Server) EndSessions() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.sessions)
}

// SetPassword changes an account's password. The account's sessions stay valid.
func (s *Server) SetPassword(name, password string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.accounts {
		if s.accounts[i].Name == name {
			s.accounts[i].Password = password
		}
	}
}

// authenticate returns the account of a request's password, session cookie or API key.
func (s *Server) authenticate(r *http.Request) (Account, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name, password, basic := r.BasicAuth()
	if !basic {
		if c, err := r.Cookie(sessionCookie); err == nil {
			open := s.sessions[c.Value]
			return open.account, time.Now().Before(open.until)
		}
		password = r.Header.Get("X-ntnx-api-key")
	}
	at := slices.IndexFunc(s.accounts, func(a Account) bool { return a.Name == name && a.Password == password })
	if at < 0 {
		return Account{}, false
	}
	return s.accounts[at], true
}

// beginSession sets the cookies with which Prism Central answers every login.
func (s *Server) beginSession(w http.ResponseWriter, a Account) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.sessions, func(_ string, old session) bool { return now.After(old.until) })
	begun := session{a, now.Add(sessionLifetime)}
	for _, name := range []string{"NTNX_MERCURY_IAM_SESSION", "NTNX_MERCURY_IAM_REFRESH_TOKEN", sessionCookie} {
		value := rand.Text() + "|" + rand.Text() + "/+="
		if name == sessionCookie {
			s.sessions[value] = begun
		}
		http.SetCookie(w, &http.Cookie{Name: name, Value: value, Path: "/", Expires: begun.until, Secure: true, HttpOnly: true})
	}
}
