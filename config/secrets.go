package config

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"
)

// ProviderFor returns the path's provider with the credentials of the node's machine. Only the node's name selects
// them, because a kubelet can change most other fields of its Node.
func (mp *ManagementPath) ProviderFor(node string) *Provider {
	name := mp.addressing.Nodes[node].SecretName
	if name == "" {
		return mp.provider
	}
	secret := *mp.provider.From.Secret
	secret.Name = name
	p := *mp.provider
	p.From.Secret = &secret
	return &p
}

// Accounts returns each provider once for every source of credentials that it or its machines have.
func (c *Configuration) Accounts() []*Provider {
	var all []*Provider
	seen := map[[2]string]bool{}
	add := func(p *Provider) {
		id := [2]string{p.Name, p.From.String()}
		if !seen[id] && (p.From.Secret == nil || p.From.Secret.Name != "") {
			seen[id] = true
			all = append(all, p)
		}
	}
	for i := range c.Providers {
		add(&c.Providers[i])
	}
	for i := range c.Groups {
		for _, mp := range c.Groups[i].managementPaths {
			for _, node := range slices.Sorted(maps.Keys(mp.addressing.Nodes)) {
				add(mp.ProviderFor(node))
			}
		}
	}
	return all
}

// Keys returns the keys of the user name and the password. A nil reference has the default keys.
func (s *SecretReference) Keys() (username, password string) {
	if s == nil {
		return usernameKey, passwordKey
	}
	return cmp.Or(s.UsernameKey, usernameKey), cmp.Or(s.PasswordKey, passwordKey)
}

// validateSecret sets the default namespace, and checks everything but the name.
func validateSecret(c *Configuration, s *SecretReference, path string, p *problems) {
	s.Namespace = c.namespaceOr(s.Namespace)
	validateNamespace(s.Namespace, join(path, "namespace"), p)
	username, password := s.Keys()
	validateSecretKey(username, join(path, "usernameKey"), p)
	validateSecretKey(password, join(path, "passwordKey"), p)
	if username == password {
		p.add(path, "uses one key for the user name and the password, but user names appear in messages")
	}
}

// validateSecretNames checks that every provider and channel with a Secret names it. A provider need not if each of its
// machines does.
func validateSecretNames(c *Configuration, p *problems) {
	perMachine := map[*Provider]bool{}
	shared := map[*Provider]bool{}
	for i := range c.Groups {
		for _, mp := range c.Groups[i].managementPaths {
			shared[mp.provider] = shared[mp.provider] || len(mp.addressing.Nodes) == 0
			for node, m := range mp.addressing.Nodes {
				if m.SecretName == "" {
					shared[mp.provider] = true
					continue
				}
				perMachine[mp.provider] = true
				at := join(key(mp.path+".machine.nodes", node), "secretName")
				validateSecretName(m.SecretName, at, p)
				if mp.provider != nil && mp.provider.From.Secret == nil {
					p.add(at, "requires that provider %s reads a Secret; give it `credentials: {secret: {}}`", mp.name)
				}
			}
		}
	}
	for i := range c.Providers {
		v := &c.Providers[i]
		if s := v.From.Secret; s != nil && (s.Name != "" || shared[v] || !perMachine[v]) {
			validateSecretName(s.Name, v.path+".credentials.secret.name", p)
		}
	}
	for i := range c.Notifications {
		if ch := &c.Notifications[i]; ch.From.Secret != nil {
			validateSecretName(ch.From.Secret.Name, ch.path+".credentials.secret.name", p)
		}
	}
}

func validateNamespace(name, path string, p *problems) {
	if len(validation.IsDNS1123Label(name)) > 0 {
		p.add(path, "must be the name of a namespace")
	}
}

func validateSecretName(name, path string, p *problems) {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		p.add(path, "must be the name of a Secret")
	}
}

func validateSecretKey(name, path string, p *problems) {
	if len(validation.IsConfigMapKey(name)) > 0 {
		p.add(path, "must be the name of a key in the Secret")
	}
}
