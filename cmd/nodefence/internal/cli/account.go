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
	"github.com/nodefence/nodefence/controller/kube"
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
		secrets = kube.SecretReader{Client: cl.API}
	}
	c, err := p.Credentials(ctx, secrets)
	if err != nil {
		return c, fmt.Errorf("--account: %w", err)
	}
	return c, nil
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

// Accounts stand in for Secrets that do not exist yet.
type Accounts struct {
	ByName   map[types.NamespacedName]providers.Credentials
	fallback config.SecretGetter
}

// AccountUsage describes --account for the commands that use an account instead of a Secret.
const AccountUsage = "NAME=FILE: use the username and password in this YAML file instead of the Secret NAME in --namespace, which need not exist; can be repeated"

// ReadAccounts reads the files of --account.
func ReadAccounts(ctx context.Context, flags []string, namespace string, errs io.Writer) (Accounts, error) {
	given := Accounts{ByName: map[types.NamespacedName]providers.Credentials{}}
	for _, text := range flags {
		a, err := ParseAccount(text)
		if err != nil {
			return given, err
		}
		if a.File == "" {
			return given, fmt.Errorf("--account: %s has no file; write %s=FILE", a.Name, a.Name)
		}
		c, err := a.Read(ctx, nil, namespace)
		if err != nil {
			return given, err
		}
		WarnAboutCredentials(errs, c)
		given.ByName[types.NamespacedName{Namespace: namespace, Name: a.Name}] = c
	}
	return given, nil
}

// WithFallback returns a getter that reads all other Secrets from next.
func (a Accounts) WithFallback(next config.SecretGetter) config.SecretGetter {
	a.fallback = next
	return a
}

// Secret returns an account as the data of a Secret.
func (a Accounts) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	if c, given := a.ByName[types.NamespacedName{Namespace: namespace, Name: name}]; given {
		return map[string][]byte{"username": []byte(c.Username), "password": []byte(c.Password)}, nil
	}
	return a.fallback.Secret(ctx, namespace, name)
}
