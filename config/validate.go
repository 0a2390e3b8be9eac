package config

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// validate checks a decoded configuration and builds its drivers, selectors, templates and
// policies.
func validate(ctx context.Context, c *Configuration, p *problems) {
	if len(c.Providers) == 0 {
		p.add("providers", "is missing or empty; at least one provider is required")
	}
	if len(c.Groups) == 0 {
		p.add("groups", "is missing or empty; at least one group is required")
	}
	names := map[string]string{}
	c.providerByName = map[string]*Provider{}
	for i := range c.Providers {
		v := &c.Providers[i]
		v.path = index("providers", i)
		validateName(v.Name, v.path, names, p)
		v.tls = validateTLS(ctx, c, v.TLS, join(v.path, "tls"), p)
		validateProvider(c, v, p)
		if v.Name != "" {
			c.providerNames = append(c.providerNames, v.Name)
			c.providerByName[v.Name] = cmp.Or(c.providerByName[v.Name], v)
		}
	}
	validateBudget(c.Budget, p)
	if n := c.Records.Keep; n < 0 || n > maxRecords {
		p.add("records.keep", "is %d, but must be from 0 to %d", n, maxRecords)
	}
	if n := c.Records.Summaries; n < 0 || n > maxRecords {
		p.add("records.summaries", "is %d, but must be from 0 to %d", n, maxRecords)
	}
	if d := c.Records.KeepFor.Duration; d < time.Hour {
		p.add("records.keepFor", "is %s, but must be at least 1h", d)
	}
	validateImpact(c.Impact, p)
	groups := map[string]string{}
	for i := range c.Groups {
		g := &c.Groups[i]
		g.path = index("groups", i)
		validateName(g.Name, g.path, groups, p)
		validateGroup(c, g, p)
	}
	validateDistinct(c, p)
	names = map[string]string{}
	for i := range c.Notifications {
		ch := &c.Notifications[i]
		ch.path = index("notifications", i)
		validateName(ch.Name, ch.path, names, p)
		ch.tls = validateTLS(ctx, c, ch.TLS, join(ch.path, "tls"), p)
		validateChannel(c, ch, groups, p)
	}
	validateHeartbeat(c, p)
	validateSecretNames(c, p)
}

// maxRecords limits the space used in etcd and in the controller, at up to about 100 KiB per case.
const maxRecords = 10000

// validateName checks that a name is a unique DNS label.
func validateName(name, path string, taken map[string]string, p *problems) {
	at := join(path, "name")
	switch other, ok := taken[name]; {
	case name == "":
		p.add(at, "is missing")
		return
	case len(validation.IsDNS1123Label(name)) > 0:
		p.add(at, "is %q, but must have 1 to 63 lower-case letters, digits and hyphens, and begin and end with a letter or digit", clip(name))
	case ok:
		p.add(at, "is %q, but %s already has that name (line %d)", name, other, p.at(join(other, "name")))
	}
	taken[name] = path
}

func validateProvider(c *Configuration, v *Provider, p *problems) {
	makeDriver(v, c.env.registry, p)
	at := join(v.path, "credentials")
	_, given := p.lines[at]
	if _, ambient := v.driver.(providers.Ambient); given || !ambient {
		validateSource(c, v.From, at, p)
	}
}

func makeDriver(v *Provider, registry providers.Registry, p *problems) {
	settings := providers.Settings{Name: v.Name, TLS: v.tls, Options: []byte(v.Options), Now: time.Now}
	at := join(v.path, "driver")
	known := slices.Sorted(maps.Keys(registry))
	factory := registry[v.DriverName]
	v.revision = hashOf(v) + hashOf(settings.TLS.CA)
	switch {
	case v.DriverName == "":
		p.add(at, "is missing; valid drivers are %s", quoteAll(known))
	case factory == nil:
		p.add(at, "is %q, which is not a known driver%s; valid drivers are %s", clip(v.DriverName), suggest(v.DriverName, known), quoteAll(known))
	default:
		driver, err := factory(settings)
		if err != nil {
			at := join(v.path, "options")
			p.addLine(at, optionLine(p, at, v.Options, err.Error()), "driver %s: %s", v.DriverName, providers.Sanitize(withoutValues(err.Error(), v.Options)))
			return
		}
		v.driver = driver
	}
}

// optionLine returns the line of the deepest option that a driver's error message names.
func optionLine(p *problems, path string, options Options, message string) int {
	line := p.at(path)
	depth := 0
	visit := func(at string) {
		name := strings.TrimPrefix(at, path+".")
		last := name[strings.LastIndexByte(name, '.')+1:]
		if l := p.lines[at]; strings.Contains(message, fmt.Sprintf("%q", last)) || strings.Contains(message, name+":") || strings.Contains(message, name+" ") {
			if len(name) > depth || len(name) == depth && l < line {
				line = l
				depth = len(name)
			}
		}
	}
	var values any
	if json.Unmarshal([]byte(options), &values) == nil {
		eachPath(values, path, visit)
	}
	return line
}

// eachPath calls visit with the path of everything nested in value.
func eachPath(value any, path string, visit func(string)) {
	below := func(at string, v any) {
		visit(at)
		eachPath(v, at, visit)
	}
	switch v := value.(type) {
	case []any:
		for i := range v {
			below(index(path, i), v[i])
		}
	case map[string]any:
		for k := range v {
			below(join(path, k), v[k])
		}
	}
}

// withoutValues removes option keys and values from a driver's message, unless they look like
// names. One of them may be a misplaced password (S13).
func withoutValues(message string, options Options) string {
	var walk func(v any)
	hide := func(s string) {
		if len(s) > 3 && !plausibleName(s) {
			quoted := strconv.Quote(s)
			message = strings.NewReplacer(s, "…", quoted[1:len(quoted)-1], "…").Replace(message)
		}
	}
	walk = func(v any) {
		switch v := v.(type) {
		case string:
			hide(v)
		case []any:
			for _, item := range v {
				walk(item)
			}
		case map[string]any:
			for k, item := range v {
				hide(k)
				walk(item)
			}
		}
	}
	var values any
	if json.Unmarshal([]byte(options), &values) == nil {
		walk(values)
	}
	return message
}

func validateSource(c *Configuration, s CredentialSource, path string, p *problems) {
	if n := countTrue(s.Secret != nil, s.File != "", s.Directory != ""); n != 1 && !p.brokenWithin(path) {
		p.add(path, "must have exactly one of %s, but has %d", quoteAll([]string{"secret", "file", "directory"}), n)
	}
	if s.Secret != nil {
		validateSecret(c, s.Secret, join(path, "secret"), p)
	}
	// Like a Secret, a file need not exist yet: its absence must not invalidate the configuration.
	// The value is not quoted, because it may be a misplaced password.
	for field, name := range map[string]string{"file": s.File, "directory": s.Directory} {
		if name != "" && !absolute(name) {
			p.add(join(path, field), "must be an absolute path")
		}
	}
}

// absolute reports whether name is an absolute path on this system or in the controller's container.
// They differ on Windows.
func absolute(name string) bool {
	return (filepath.IsAbs(name) || strings.HasPrefix(name, "/")) && !strings.ContainsRune(name, 0)
}

// validateBudget checks the budget, which all groups share.
func validateBudget(b Budget, p *problems) {
	if label := b.PerDomain.Label; label != "" && len(validation.IsQualifiedName(label)) > 0 {
		p.add("budget.perDomain.label", "is %q, but must be a label key, such as topology.kubernetes.io/zone", clip(label))
	}
	group, _ := defaults()
	for _, e := range makePolicy(&group, b).Validate() {
		if k := keyOf(e.Field); k.inBudget() {
			p.add(k.path, "%s", e.Problem)
		}
	}
}

// validatePolicy checks a group's policy, except for the budget.
func validatePolicy(policy fencing.Policy, path string, p *problems) {
	for _, e := range policy.Validate() {
		switch k := keyOf(e.Field); {
		case k.path == "":
			p.add(path, "%v", e)
		case !k.inBudget():
			p.add(path+"."+k.path, "%s", e.Problem)
		}
	}
}

// countTrue returns how many of the conditions are true.
func countTrue(conditions ...bool) (n int) {
	for _, c := range conditions {
		if c {
			n++
		}
	}
	return n
}
