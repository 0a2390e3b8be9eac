package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers"
)

// Account is the value of one --account flag.
type Account struct{ Name, File string }

// ParseAccount parses NAME=FILE or NAME.
func ParseAccount(text string) (Account, error) {
	name, file, named := strings.Cut(text, "=")
	if problems := validation.IsDNS1123Label(name); len(problems) > 0 || named && file == "" {
		// Do not echo the value: other tools take USER:PASSWORD here.
		return Account{}, errors.New("--account: expected NAME=FILE, such as bmc=bmc.yaml; NAME consists of lowercase letters, digits and hyphens, and FILE contains username and password")
	}
	return Account{name, file}, nil
}

// Read returns the credentials from the account's file or, without a file, from the Secret of that
// name. cl may be nil if the account has a file.
func (a Account) Read(ctx context.Context, cl *Cluster, namespace string) (providers.Credentials, error) {
	p := config.Provider{Name: a.Name, From: config.CredentialSource{File: a.File}}
	var secrets config.SecretGetter
	if a.File == "" {
		p.From = config.CredentialSource{Secret: &config.SecretReference{Namespace: namespace, Name: a.Name}}
		secrets = Secrets(cl.API)
	}
	c, err := p.Credentials(ctx, secrets)
	if errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf(`--account: %w; create it with the two lines "username: NAME" and "password: 'PASSWORD'"`, err)
	}
	if err != nil {
		return c, fmt.Errorf("--account: %w", err)
	}
	return c, nil
}

// WithoutURL returns err, which is about a file that holds a secret URL, unless the user passed the URL instead of the
// file's name. err would then quote it (S13).
func WithoutURL(file string, err error) error {
	if strings.Contains(file, "://") {
		return errors.New("the URL is a secret, so write it to a file and pass the file's name")
	}
	return err
}

// WarnAboutCredentials prints a warning if the credentials may have been misread.
func WarnAboutCredentials(errs io.Writer, c providers.Credentials) {
	if c.Doubt != "" {
		PrintWrapped(errs, "warning: %s", c.Doubt)
	}
}

// WarnAboutCredentialFiles checks the providers' credential files. It ignores a missing file, which
// may exist only in the controller's pod.
func WarnAboutCredentialFiles(ctx context.Context, cfg *config.Configuration, errs io.Writer) {
	for at := range cfg.Providers {
		p := &cfg.Providers[at]
		if p.From.Secret != nil {
			continue
		}
		c, err := p.Credentials(ctx, nil)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			PrintWrapped(errs, "warning: %v", err)
		}
		WarnAboutCredentials(errs, c)
	}
}

// Accounts stand in for Secrets that do not exist yet. The keys are the names of the Secrets.
type Accounts map[string]providers.Credentials

// AccountUsage describes --account for the commands that use an account instead of a Secret.
const AccountUsage = "NAME=FILE: use the username and password in this YAML file instead of the Secret NAME in --namespace, which need not exist; can be repeated"

// ReadAccounts reads the files of --account.
func ReadAccounts(ctx context.Context, flags []string, errs io.Writer) (Accounts, error) {
	given := Accounts{}
	for _, text := range flags {
		a, err := ParseAccount(text)
		if err != nil {
			return given, err
		}
		if a.File == "" {
			return given, fmt.Errorf("--account: %s has no file; write %s=FILE", a.Name, a.Name)
		}
		c, err := a.Read(ctx, nil, "")
		if err != nil {
			return given, err
		}
		WarnAboutCredentials(errs, c)
		given[a.Name] = c
	}
	return given, nil
}

// AsSecrets returns the accounts as Secrets in the namespace, with the keys that the configuration reads. All other Secrets
// come from fallback.
func (a Accounts) AsSecrets(cfg *config.Configuration, namespace string, fallback config.SecretGetter) AccountSecrets {
	secrets := AccountSecrets{Data: map[types.NamespacedName]map[string][]byte{}, fallback: fallback}
	add := func(s *config.SecretReference) {
		if s == nil || s.Namespace != namespace {
			return
		}
		c, given := a[s.Name]
		if !given {
			return
		}
		name := types.NamespacedName{Namespace: namespace, Name: s.Name}
		if secrets.Data[name] == nil {
			secrets.Data[name] = map[string][]byte{}
		}
		username, password := s.Keys()
		secrets.Data[name][username] = []byte(c.Username)
		secrets.Data[name][password] = []byte(c.Password)
	}
	for _, p := range cfg.Accounts() {
		add(p.From.Secret)
	}
	for i := range cfg.Notifications {
		add(cfg.Notifications[i].From.Secret)
	}
	return secrets
}

// AccountSecrets is a config.SecretGetter that prefers the accounts.
type AccountSecrets struct {
	Data     map[types.NamespacedName]map[string][]byte
	fallback config.SecretGetter
}

// Secret returns the data of an account, or else of the Secret.
func (a AccountSecrets) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	if data, given := a.Data[types.NamespacedName{Namespace: namespace, Name: name}]; given {
		return data, nil
	}
	return a.fallback.Secret(ctx, namespace, name)
}
