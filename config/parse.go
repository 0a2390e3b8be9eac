package config

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"reflect"
	"time"

	"go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/textfile"
)

// Parse validates a configuration and creates its drivers from the registry. If the file is
// invalid, it returns an *Error that lists every problem.
func Parse(data []byte, registry providers.Registry) (*Configuration, error) {
	return environment{registry: registry}.parse(context.Background(), data)
}

func (e environment) parse(ctx context.Context, data []byte) (*Configuration, error) {
	e.namespace = cmp.Or(e.namespace, defaultNamespace)
	p := newProblems()
	root, _ := parseDocument(data, e.workstation, p)
	if root == nil {
		return nil, p.err()
	}
	p.lines[""] = root.Line
	if !checkHeader(root, p) {
		return nil, p.err()
	}
	c := &Configuration{env: &e, source: &data, Records: Records{Keep: 500, KeepFor: metav1.Duration{Duration: 90 * 24 * time.Hour}, Summaries: 2000}}
	_, c.Budget = defaults()
	decoder{p}.value(root, "", reflect.ValueOf(c).Elem())
	p.finishDecoding()
	validate(ctx, c, p)
	if err := p.err(); err != nil {
		return nil, err
	}
	findAddressWarnings(c, p)
	c.digest = digest(data, c.cas)
	return c, nil
}

// Stdin is the path that means standard input.
const Stdin = "-"

// Load parses the configuration in a file, or on standard input.
func Load(path string, registry providers.Registry) (*Configuration, error) {
	return environment{registry: registry}.load(path)
}

func (e environment) load(path string) (*Configuration, error) {
	data, name, err := read(path)
	if err != nil {
		return nil, err
	}
	c, err := e.parse(context.Background(), data)
	if err != nil {
		return nil, fmt.Errorf("%s is invalid:\n%w", name, err)
	}
	return c, nil
}

func read(path string) (data []byte, name string, err error) {
	if path != Stdin {
		data, err = readFile(path, MaxSize)
		return data, path, err
	}
	data, err = textfile.ReadFrom(os.Stdin, MaxSize)
	if err != nil {
		return nil, "", fmt.Errorf("the standard input %w", err)
	}
	return data, "the standard input", nil
}

// Digest returns a hash of the file and the CAs that it refers to. It changes whenever a reload is
// needed.
func (c *Configuration) Digest() string { return c.digest }

// checkHeader checks apiVersion and kind. It runs first, because other messages would not help with
// a file of another kind or version.
func checkHeader(root *yaml.Node, p *problems) bool {
	if root.Kind != yaml.MappingNode {
		p.add("", "must be a mapping that begins with `apiVersion: %s` and `kind: %s`, but is %s", APIVersion, Kind, describe(root))
		return false
	}
	got := map[string]*yaml.Node{}
	for k, v := range fields(root, "", newProblems()) {
		got[k.Value] = v
		p.lines[join("", k.Value)] = k.Line
	}
	ok := true
	for _, h := range []struct{ field, want string }{{"apiVersion", APIVersion}, {"kind", Kind}} {
		switch v := got[h.field]; {
		case v == nil:
			p.add(h.field, "is missing, but must be %s", h.want)
		case v.Kind != yaml.ScalarNode:
			p.add(h.field, "is %s, but must be %s", describe(v), h.want)
		case v.Value != h.want:
			p.add(h.field, "is %q, but must be %s", clip(v.Value), h.want)
		default:
			continue
		}
		ok = false
	}
	return ok
}

// readFile reads a regular file of at most limit bytes. It rejects pipes and devices, which could
// block or never end.
func readFile(path string, limit int64) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return textfile.Bytes(path, limit)
}
