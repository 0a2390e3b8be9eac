package config

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/providers"
)

// secrets is an API server with one Secret, or with a failure.
type secrets struct {
	data map[string][]byte
	err  error
}

func (s secrets) Secret(context.Context, string, string) (map[string][]byte, error) {
	return s.data, s.err
}

func keys(pairs ...string) map[string][]byte {
	out := map[string][]byte{}
	for i := 0; i < len(pairs); i += 2 {
		out[pairs[i]] = []byte(pairs[i+1])
	}
	return out
}

// TestSecretThatCannotBeUsed checks that every error names the Secret and the key, and shows no value (S13).
func TestSecretThatCannotBeUsed(t *testing.T) {
	p := Provider{Name: "bmcs", From: CredentialSource{Secret: &SecretReference{Namespace: "fence", Name: "rack-a"}}}
	const where = "provider bmcs: the Secret fence/rack-a: "
	for name, c := range map[string]struct {
		secrets SecretGetter
		want    string
	}{
		"no access":        {nil, where + "cannot read Secrets without a connection to the cluster"},
		"missing":          {secrets{err: errors.New(`secrets "rack-a" not found`)}, where + `secrets "rack-a" not found`},
		"no data":          {secrets{}, where + "the key username is missing"},
		"no user name":     {secrets{data: keys("password", canary)}, where + "the key username is missing"},
		"no password":      {secrets{data: keys("username", "root")}, where + "the key password is missing"},
		"misspelt":         {secrets{data: keys("username", "root", "passwd", canary)}, where + "the key password is missing"},
		"other case":       {secrets{data: keys("username", "root", "Password", canary)}, where + "the key password is missing"},
		"password as key":  {secrets{data: keys("username", "root", canary, "")}, where + "the key password is missing"},
		"empty password":   {secrets{data: keys("username", "root", "password", "")}, where + "the key password is empty"},
		"only a newline":   {secrets{data: keys("username", "root", "password", "\r\n")}, where + "the key password is empty"},
		"empty user name":  {secrets{data: keys("username", "", "password", canary)}, where + "the key username is empty"},
		"two lines":        {secrets{data: keys("username", "root", "password", canary+"\nx")}, where + "the key password contains a line break or another control character"},
		"password as name": {secrets{data: keys("username", canary+"\x00", "password", canary)}, where + "the key username contains a line break or another control character"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := p.Credentials(t.Context(), c.secrets)
			if err == nil || err.Error() != c.want || got != (providers.Credentials{}) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

// TestNoCredentials checks that a driver that finds its own credentials receives none. In particular, files in the
// working directory must not be read.
func TestNoCredentials(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"", usernameKey, passwordKey} {
		if name != "" {
			if err := os.WriteFile(name, []byte(canary), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := (&Provider{Name: "cloud"}).Credentials(t.Context(), nil); err != nil || got != (providers.Credentials{}) {
			t.Errorf("with the file %q: got %+v and error %v, want neither credentials nor an error", name, got, err)
		}
	}
}

func TestCredentialsAreReread(t *testing.T) {
	p := Provider{Name: "bmcs", From: CredentialSource{Secret: &SecretReference{Namespace: "fence", Name: "rack-a"}}}
	for _, password := range []string{"one", "two ", " três ", "p@ss:w0rd\"'"} {
		// The trailing newline that echo writes is not part of the password.
		got, err := p.Credentials(t.Context(), secrets{data: keys("username", "root\n", "password", password+"\r\n", "other", "x")})
		if want := (providers.Credentials{Username: "root", Password: password}); err != nil || got != want {
			t.Errorf("got %q %q, %v; want %q %q", got.Username, got.Password, err, want.Username, want.Password)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Credentials(ctx, secrets{data: keys("username", "a", "password", "b")}); !errors.Is(err, context.Canceled) {
		t.Errorf("after cancellation: got error %v, want context.Canceled", err)
	}
}

func TestCredentialsFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "bmc.yaml")
	p := Provider{Name: "bmcs", From: CredentialSource{File: name}}
	where := "provider bmcs: the file " + name + ": "
	if _, err := p.Credentials(t.Context(), nil); !errors.Is(err, os.ErrNotExist) || !strings.HasPrefix(err.Error(), where) {
		t.Errorf("no file: got error %v, want ErrNotExist with the prefix %q", err, where)
	}
	for text, want := range map[string]providers.Credentials{
		"username: root\npassword: " + canary + "\n":        {Username: "root", Password: canary},
		"{username: 0123, password: true}":                  {Username: "0123", Password: "true"},
		"username: 'a b'\npassword: \"x#y\"\n":              {Username: "a b", Password: "x#y"},
		"# a comment\npassword: |\n  secret\nusername: u\n": {Username: "u", Password: "secret"},
	} {
		write(t, name, text)
		if got, err := p.Credentials(t.Context(), nil); err != nil || got != want {
			t.Errorf("%q: got %q %q, %v; want %q %q", text, got.Username, got.Password, err, want.Username, want.Password)
		}
	}
	for text, want := range map[string]string{
		"":                             `the file is empty, or has only comments; write the two lines "username: NAME" and "password: 'PASSWORD'"`,
		canary:                         "line 1: must be a mapping with the keys username and password",
		"- " + canary:                  "line 1: must be a mapping with the keys username and password",
		"username: root\npassword:\n":  "line 2: the value of password must be a string; put it in quotes",
		"username: root":               "the key password is missing",
		"username: root\n" + canary:    "line 2: invalid YAML; expected the keys username and password",
		canary + ": " + canary:         "line 1: unknown key; valid keys are username and password",
		"password: *" + canary:         "line 1: invalid YAML; expected the keys username and password; a value that begins with one of @ ` % ! & * [ ] { } | > , # must be in single quotes",
		"password: !" + canary + " x":  "line 1: the value of password must be a string; put it in quotes",
		"password: [" + canary + "]":   "line 1: the value of password must be a string; put it in quotes",
		"password: " + canary + ": x":  "line 1: invalid YAML; expected the keys username and password; a value that contains a colon and a space, or ends with a colon, must be in single quotes",
		"password: a\npassword: b\n":   "line 2: the key password appears twice",
		"username: ''\npassword: a\n":  "the key username is empty",
		"username: a\n---\nx: y\n":     "line 2: invalid YAML; expected the keys username and password",
		"username: a\n\tpassword: b\n": "line 2: invalid YAML; expected the keys username and password",
	} {
		write(t, name, text)
		if _, err := p.Credentials(t.Context(), nil); err == nil || err.Error() != where+want {
			t.Errorf("%q:\ngot  %v\nwant %s", text, err, where+want)
		}
	}
}

func TestCredentialsDirectory(t *testing.T) {
	dir := t.TempDir()
	p := Provider{Name: "bmcs", From: CredentialSource{Directory: dir}}
	where := "provider bmcs: the directory " + dir + ": "
	write(t, filepath.Join(dir, "username"), "root\n")
	if _, err := p.Credentials(t.Context(), nil); !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), filepath.Join(dir, "password")) {
		t.Errorf("no password: got error %v, want ErrNotExist with the file's path", err)
	}
	write(t, filepath.Join(dir, "password"), "")
	if _, err := p.Credentials(t.Context(), nil); err == nil || err.Error() != where+"the key password is empty" {
		t.Errorf("empty password: got error %v, want one about the empty key", err)
	}
	write(t, filepath.Join(dir, "password"), canary+"\n")
	if got, err := p.Credentials(t.Context(), nil); err != nil || got != (providers.Credentials{Username: "root", Password: canary}) {
		t.Errorf("got %q, %v; want the credentials from the two files", got, err)
	}
	write(t, filepath.Join(dir, "password"), strings.Repeat(canary, maxCredentials))
	if _, err := p.Credentials(t.Context(), nil); err == nil || strings.Contains(err.Error(), canary) {
		t.Errorf("huge password: got error %v, want one that does not show the password", err)
	}
}

// TestConfigurationPrintsNoOptions checks that options are never printed, because they may contain a misplaced secret.
func TestConfigurationPrintsNoOptions(t *testing.T) {
	o := Options(`{"token":"` + canary + `"}`)
	for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
		if s := fmt.Sprintf(verb, Provider{Options: o}); strings.Contains(s, canary) {
			t.Errorf("%s prints %s, want the options hidden", verb, s)
		}
	}
}

// keyed is a driver whose credentials are a document.
type keyed struct{ providers.Driver }

func (keyed) CredentialsKey() string { return "kubeconfig" }

// TestDocument checks that credentials that consist of one document, such as a kubeconfig, are passed on unchanged.
func TestDocument(t *testing.T) {
	const document = "kind: Config\nusers: []\n"
	dir := t.TempDir()
	file := filepath.Join(dir, "kubeconfig")
	if err := os.WriteFile(file, []byte(document), 0o600); err != nil {
		t.Fatal(err)
	}
	secret := CredentialSource{Secret: &SecretReference{Namespace: "fence", Name: "management"}}
	for name, c := range map[string]struct {
		from CredentialSource
		data map[string][]byte
		want string
	}{
		"secret":          {secret, keys("kubeconfig", document, "username", "root"), ""},
		"file":            {CredentialSource{File: file}, nil, ""},
		"directory":       {CredentialSource{Directory: dir}, nil, ""},
		"another key":     {secret, keys("value", canary), "provider p: the Secret fence/management: the key kubeconfig is missing or empty"},
		"empty":           {secret, keys("kubeconfig", "\n"), "provider p: the Secret fence/management: the key kubeconfig is missing or empty"},
		"only a password": {secret, keys("username", "root", "password", canary), "provider p: the Secret fence/management: the key kubeconfig is missing or empty"},
	} {
		got, err := (&Provider{Name: "p", From: c.from, driver: keyed{}}).Credentials(t.Context(), secrets{data: c.data})
		if c.want == "" && (err != nil || got != providers.Credentials{Username: "kubeconfig", Password: document}) || c.want != "" && (err == nil || err.Error() != c.want) {
			t.Errorf("%s: got the user name %q and error %v, want the error %q", name, got.Username, err, c.want)
		}
	}
}
