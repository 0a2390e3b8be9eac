package config

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers"
)

// TestPasswordsAsTyped checks that a password is either read as intended, or rejected with advice. It must never be
// truncated silently, because a BMC locks the account after a few failed logins.
func TestPasswordsAsTyped(t *testing.T) {
	const quotes = "must be in single quotes"
	for typed, want := range map[string]string{
		"s3cret#1":          "s3cret#1",
		"a#b #c":            "!starts a YAML comment",
		"s3cret #1":         "!starts a YAML comment",
		"s3cret #1 #2":      "!starts a YAML comment",
		"s3cret #":          "s3cret",
		"s3cret ##":         "s3cret",
		"s3cret # of May":   "s3cret",
		"'s3cret #1'":       "s3cret #1",
		"'s3cret' #old":     "s3cret",
		`"s3cret #1"`:       "s3cret #1",
		"#s3cret":           "!put it in quotes",
		"@s3cret":           "!" + quotes,
		"`s3cret":           "!" + quotes,
		"%s3cret":           "!" + quotes,
		"!s3cret":           "!put it in quotes",
		"&s3cret":           "!put it in quotes",
		"&s3 cret":          "!put it in quotes",
		"- s3cret":          "!" + quotes,
		"*s3cret":           "!" + quotes,
		"[s3cret":           "!" + quotes,
		"{s3cret}":          "!put it in quotes",
		"|s3cret":           "!" + quotes,
		">s3cret":           "!" + quotes,
		"s3: cret":          "!" + quotes,
		"s3cret:":           "!" + quotes,
		`"s3\cret"`:         "!use single quotes",
		"'s3'cret'":         "!write a ' twice",
		"s3'cret\"":         "s3'cret\"",
		"s3:cret":           "s3:cret",
		"-s3cret":           "-s3cret",
		"?s3cret":           "?s3cret",
		"=s3cret":           "=s3cret",
		`s3\cret`:           `s3\cret`,
		"s3cret  \t":        "s3cret",
		"'s3cret '":         "s3cret ",
		"0123":              "0123",
		"0x1F":              "0x1F",
		"1_000":             "1_000",
		"1e3":               "1e3",
		"yes":               "yes",
		"No":                "No",
		"2026-12-21":        "2026-12-21",
		"null":              "!put it in quotes",
		"~":                 "!put it in quotes",
		"s3\u00a0cret":      "s3\u00a0cret",
		"‘s3cret’":          "!curly quote",
		"“s3cret”":          "!curly quote",
		"„s3cret“":          "!curly quote",
		"«s3cret»":          "!curly quote",
		"‘s3cret'":          "!curly quote",
		"'s3cret’":          "!curly quote",
		"‘s3: cret’":        "!curly quote",
		"‘s3 # cret’":       "!curly quote",
		"s3cret\u00a0":      "!invisible character",
		"'s3cret'\u00a0":    "!invisible character",
		"\u200bs3cret":      "!invisible character",
		"'‘s3cret’'":        "‘s3cret’",
		"s3’cret":           "s3’cret",
		"größe":             "größe",
		"correct horse  ab": "correct horse  ab",
	} {
		for _, end := range []string{"", "\n", "\r\n", "\n\n"} {
			name := filepath.Join(t.TempDir(), "bmc.yaml")
			write(t, name, "username: root\npassword: "+typed+end)
			p := Provider{Name: "bmcs", From: CredentialSource{File: name}}
			got, err := p.Credentials(t.Context(), nil)
			if advice, refused := strings.CutPrefix(want, "!"); refused {
				if err == nil || !strings.Contains(err.Error(), advice) || !strings.Contains(err.Error(), "line 2: ") || strings.Contains(err.Error(), "cret") {
					t.Errorf("%q: got %q, %v; want %s", typed, got.Password, err, advice)
				}
				continue
			}
			warning := ""
			if strings.HasPrefix(typed, want+" #") {
				warning = "the file " + name + ", line 2: the password may be cut off at a #, because a space followed by # starts a YAML comment; put the whole password in single quotes"
			}
			if err != nil || got != (providers.Credentials{Username: "root", Password: want, Doubt: warning}) {
				t.Errorf("%q: got %q, %v; want %q", typed, got.Password, err, want)
			}
		}
	}
}

func TestAccountCopiedFromAPageNamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"username:\u00a0root\npassword: 's3cret'\n":            "non-ASCII space",
		"```yaml\nusername: root\npassword: 's3cret'\n```\n":   "Markdown",
		"~~~\r\nusername: root\r\npassword: s3cret\r\n~~~\r\n": "line 1: remove this line, which is a Markdown",
		"username: root\npassword: s3cret\n  ```\n":            "line 3: remove this line, which is a Markdown",
		"username:\u00a0root\npassword:\u00a0's3cret'\n":       "non-ASCII space",
		"username: root\npassword:\u00a0s3cret\n":              "non-ASCII space",
		"username: root\n\u00a0password: s3cret\n":             "non-ASCII space",
		"username\u00a0: root\npassword: s3cret\n":             "non-ASCII space",
		"username: root\npassword: s3cret\n\u00a0\n":           "non-ASCII space",
		"username: \u00a0root\npassword: s3cret\n":             "invisible character",
		"":                          "the file is empty",
		" \r\n":                     "the file is empty",
		"---\n# password: s3cret\n": "the file is empty",
	} {
		if _, err := parseCredentials([]byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "cret") {
			t.Errorf("%q: got error %v, want one with %q and without the password", text, err, want)
		}
	}
}
