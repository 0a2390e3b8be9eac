package ansible

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
	"github.com/nodefence/nodefence/providers/textfile"
)

const (
	// maxVarsBytes bounds all variable files together. A file or directory counts as at least minVarsBytes.
	maxVarsBytes = 32 << 20
	minVarsBytes = 256
	maxVarsDepth = 10
)

// varsExtensions are in the order in which Ansible tries them. Only the first match for a name is read.
var varsExtensions = []string{"", ".yml", ".yaml", ".json"}

// LoadVars reads the group_vars and host_vars directories of dir, and returns the number of files that it read.
func (inv *Inventory) LoadVars(dir fs.FS) (int, error) {
	inv.group("all")
	inv.group("ungrouped")
	groups, hosts := map[string]*Vars{}, map[string]*Vars{}
	for name, g := range inv.groups {
		groups[name] = &g.fileVars
	}
	for name, h := range inv.hostByName {
		hosts[name] = &h.fileVars
	}
	l := varsLoader{inv: inv, dir: dir, budget: maxVarsBytes}
	if err := l.loadAll("group_vars", groups); err != nil {
		return 0, err
	}
	err := l.loadAll("host_vars", hosts)
	return l.files, err
}

type varsLoader struct {
	inv           *Inventory
	dir           fs.FS
	files, budget int
}

// loadAll looks the names up in the directory's listing, so that a name such as ../x cannot lead out of it.
func (l *varsLoader) loadAll(directory string, targets map[string]*Vars) error {
	entries, err := fs.ReadDir(l.dir, directory)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	exists := map[string]bool{}
	for _, e := range entries {
		exists[e.Name()] = true
	}
	for _, name := range slices.Sorted(maps.Keys(targets)) {
		if at := slices.IndexFunc(varsExtensions, func(ext string) bool { return exists[name+ext] }); at >= 0 {
			if err := l.load(path.Join(directory, name+varsExtensions[at]), targets[name], 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// load reads a file, or the files below a directory in lexical order.
func (l *varsLoader) load(name string, into *Vars, depth int) error {
	info, err := fs.Stat(l.dir, name)
	if err != nil {
		return err
	}
	if l.budget -= max(minVarsBytes, int(info.Size())); l.budget < 0 || depth > maxVarsDepth {
		return fmt.Errorf("group_vars and host_vars have more than %d bytes or %d levels", maxVarsBytes, maxVarsDepth)
	}
	if info.Mode().IsRegular() {
		if err := l.loadFile(name, info.Size(), into); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a regular file", name)
	}
	l.budget += max(0, int(info.Size())-minVarsBytes) // a directory's own size is not read
	entries, err := fs.ReadDir(l.dir, name)
	if err != nil {
		return err
	}
	for _, e := range entries {
		ext := path.Ext(e.Name())
		if strings.HasPrefix(e.Name(), ".") || strings.HasSuffix(e.Name(), "~") || !slices.Contains(varsExtensions, ext) || e.IsDir() && ext != "" {
			continue
		}
		if err := l.load(path.Join(name, e.Name()), into, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (l *varsLoader) loadFile(name string, size int64, into *Vars) error {
	f, err := l.dir.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := textfile.ReadFrom(io.LimitReader(f, size), size)
	if err != nil {
		return err
	}
	if bytes.HasPrefix(text, []byte("$ANSIBLE_VAULT")) {
		l.inv.Notes = append(l.inv.Notes, name+" is encrypted, so it was skipped; if it sets BMC addresses, pass the output of ansible-inventory --list instead")
		return nil
	}
	documents, err := document.JSON(text) // Ansible also tries JSON first
	if err != nil {
		documents, err = document.YAML(text)
	}
	switch {
	case err != nil:
		return err
	case len(documents) > 1, len(documents) == 1 && documents[0].Kind != document.Map:
		return errors.New("is not a single mapping of variables")
	case len(documents) == 1:
		into.set(documents[0].Items...)
	}
	l.files++
	return nil
}
