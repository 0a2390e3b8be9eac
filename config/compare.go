package config

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// TextDigest returns a hash that identifies the exact text of a configuration file.
func TextDigest(text []byte) string { return digest(text, nil)[:16] }

// TextDigest returns the hash of the text from which c was parsed. Unlike Digest, it does not depend on the CAs.
func (c *Configuration) TextDigest() string { return TextDigest(*c.source) }

// DifferentSections returns the top-level keys in which another file's settings differ from those of c. Comments, the order of
// keys, compression and inlined CAs make no difference, because Helm and the manifests command rewrite the text.
func (c *Configuration) DifferentSections(other []byte) ([]string, error) {
	e := *c.env
	e.secrets = nil
	ours, err := e.sections(*c.source)
	if err != nil {
		return nil, err
	}
	theirs, err := e.sections(other)
	if err != nil {
		return nil, err
	}
	root, _ := parseDocument(*c.source, c.env.workstation, newProblems())
	ours["providers"] = withHelmBooleans(child(root, "providers"), ours["providers"], theirs["providers"])
	all := maps.Clone(ours)
	maps.Copy(all, theirs)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return reflect.DeepEqual(ours[key], theirs[key]) }), nil
}

// withHelmBooleans returns ours, which is the value of n, with a Boolean in place of each unquoted word such as yes or off that
// theirs has as that Boolean. Helm installs such a word as a Boolean, but a plain file passes it to the driver as text.
func withHelmBooleans(n *yaml.Node, ours, theirs any) any {
	if n == nil {
		return ours
	}
	switch ours := ours.(type) {
	case map[string]any:
		theirs, _ := theirs.(map[string]any)
		for key := range ours {
			ours[key] = withHelmBooleans(child(n, key), ours[key], theirs[key])
		}
	case []any:
		theirs, _ := theirs.([]any)
		for i := range min(len(n.Content), len(ours), len(theirs)) {
			ours[i] = withHelmBooleans(n.Content[i], ours[i], theirs[i])
		}
	case string:
		var meant bool
		if kind, _ := helmType(n); kind == "boolean" && n.Decode(&meant) == nil && theirs == meant {
			return meant
		}
	}
	return ours
}

// sections returns a file's settings with their defaults, by top-level key. The values are decoded JSON, in which the order of
// a driver's options does not matter.
func (e environment) sections(text []byte) (all map[string]any, _ error) {
	c, err := e.parse(context.Background(), text)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if inline, err := c.WithInlineCAs(); err == nil && !bytes.Equal(inline, text) { // A CA file may exist only in the pod.
		return e.sections(inline)
	}
	data, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, &all); err != nil {
		return nil, err
	}
	// These settings depend on whether the file has a key, even if its value is the default.
	groups := []any{all["groups"]}
	for i := range c.Groups {
		groups = append(groups, c.Groups[i].policyOfNode(true).PowerOffAfter)
		for _, mp := range c.Groups[i].managementPaths {
			groups = append(groups, mp.unwatched)
		}
	}
	all["groups"] = groups
	return all, nil
}

// Image is the chart's value image. A part is empty if the values do not set it.
type Image struct{ Repository, Tag, Digest string }

// Image returns the image that the Helm values around the configuration set. A plain configuration sets none.
func (c *Configuration) Image() (image Image) {
	_, values := parseDocument(*c.source, c.env.workstation, newProblems())
	slices.SortStableFunc(values, func(a, b *yaml.Node) int { return cmp.Compare(a.Line, b.Line) }) // A later document wins.
	for _, n := range values {
		for key, part := range map[string]*string{"repository": &image.Repository, "tag": &image.Tag, "digest": &image.Digest} {
			if value := child(child(n, "image"), key); value != nil && !isNull(value) {
				*part = value.Value
			}
		}
	}
	return image
}

// Matches reports whether a container's image has each part that is set.
func (i Image) Matches(reference string) bool {
	repository := i.Repository == "" || strings.HasPrefix(reference, i.Repository+":")
	tag := i.Tag == "" || strings.Contains(reference+"@", ":"+i.Tag+"@") // The tag may include a digest.
	return repository && tag && strings.HasSuffix(reference, i.Digest)
}
