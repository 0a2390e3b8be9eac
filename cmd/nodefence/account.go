package main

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

// account is one --account.
type account struct{ name, file string }

func parseAccount(text string) (account, error) {
	name, file, named := strings.Cut(text, "=")
	if problems := validation.IsDNS1123Label(name); len(problems) > 0 || named && file == "" {
		// Not repeated: other tools take USER:PASSWORD there.
		return account{}, errors.New("--account: expected NAME=FILE, such as bmc=bmc.yaml; NAME consists of lowercase letters, digits and hyphens, and FILE contains username and password")
	}
	return account{name, file}, nil
}

// read gives the account in the file, or else in the cluster's Secret of that name; only that needs the cluster.
func (a account) read(ctx context.Context, cl *cluster, namespace string) (providers.Credentials, error) {
	p := config.Provider{Name: a.name, From: config.CredentialSource{File: a.file}}
	var secrets config.SecretGetter
	if a.file == "" {
		p.From = config.CredentialSource{Secret: &config.SecretReference{Namespace: namespace, Name: a.name}}
		secrets = kube.SecretReader{Client: cl.api}
	}
	c, err := p.Credentials(ctx, secrets)
	if err != nil {
		return c, fmt.Errorf("--account: %w", err)
	}
	return c, nil
}

// warnOf says why an account may not be what was meant.
func warnOf(errs io.Writer, c providers.Credentials) {
	if c.Doubt != "" {
		remark(errs, "warning: %s", c.Doubt)
	}
}

// warnOfFiles looks at the accounts that a configuration has in files. These may be in the controller's pod alone.
func warnOfFiles(ctx context.Context, cfg *config.Configuration, errs io.Writer) {
	for at := range cfg.Providers {
		p := &cfg.Providers[at]
		if p.From.Secret != nil {
			continue
		}
		c, err := p.Credentials(ctx, nil)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			remark(errs, "warning: %v", err)
		}
		warnOf(errs, c)
	}
}

// accounts take the place of Secrets that are yet to be made.
type accounts struct {
	byName map[types.NamespacedName]providers.Credentials
	next   config.SecretGetter
}

// accountUsage describes --account for the commands that use an account instead of a Secret.
const accountUsage = "NAME=FILE: use the username and password in this YAML file instead of the Secret NAME in --namespace, which need not exist; can be repeated"

// givenAccounts reads the files of --account.
func givenAccounts(ctx context.Context, flags []string, namespace string, errs io.Writer) (accounts, error) {
	given := accounts{byName: map[types.NamespacedName]providers.Credentials{}}
	for _, text := range flags {
		a, err := parseAccount(text)
		if err != nil {
			return given, err
		}
		if a.file == "" {
			return given, fmt.Errorf("--account: %s has no file; write %s=FILE", a.name, a.name)
		}
		c, err := a.read(ctx, nil, namespace)
		if err != nil {
			return given, err
		}
		warnOf(errs, c)
		given.byName[types.NamespacedName{Namespace: namespace, Name: a.name}] = c
	}
	return given, nil
}

// before asks next for the Secrets that were not given.
func (a accounts) before(next config.SecretGetter) config.SecretGetter {
	a.next = next
	return a
}

// Secret gives an account as the Secret that it will be.
func (a accounts) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	if c, given := a.byName[types.NamespacedName{Namespace: namespace, Name: name}]; given {
		return map[string][]byte{"username": []byte(c.Username), "password": []byte(c.Password)}, nil
	}
	return a.next.Secret(ctx, namespace, name)
}
