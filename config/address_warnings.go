package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/providers"
)

// AddressDoubts returns a warning for each address that cannot work. These are not errors, because the other machines
// remain usable.
func (c *Configuration) AddressDoubts() (all []Problem) {
	for i := range c.Groups {
		for _, w := range c.Groups[i].managementPaths {
			all = append(all, w.warnings...)
		}
	}
	return all
}

// findAddressWarnings collects the warnings of a valid configuration, while p still has its line
// numbers.
func findAddressWarnings(c *Configuration, p *problems) {
	for i := range c.Groups {
		for _, w := range c.Groups[i].managementPaths {
			w.findAddressWarnings(func(path string, err error) {
				if err != nil {
					w.warnings = append(w.warnings, Problem{Path: path, Line: p.at(path), Message: err.Error()})
				}
			})
		}
	}
}

func (w *ManagementPath) findAddressWarnings(warn func(path string, err error)) {
	a := w.addressing
	fixed, _, varies := strings.Cut(a.Template, "{{")
	scheme, _, isURL := strings.Cut(fixed, "://")
	switch at := w.path + ".machine.template"; {
	case varies && isURL:
		err := checkAddressSyntax(scheme + "://host")
		// If a driver accepts a plain https URL, only the scheme can be the cause of this error.
		if d, ok := w.provider.driver.(providers.Addressed); ok && err == nil && d.CheckAddress("https://host") == nil {
			err = d.CheckAddress(scheme + "://host")
		}
		warn(at, err)
	case !varies && fixed != "":
		warn(at, w.checkUsable(strings.TrimSpace(fixed)))
	}
	owners := map[[2]string]string{}
	for _, name := range slices.Sorted(maps.Keys(a.Nodes)) {
		m := a.Nodes[name]
		at := key(w.path+".machine.nodes", name)
		warn(join(at, "address"), w.checkUsable(m.Address))
		machine := [2]string{CanonicalAddress(m.Address), m.System}
		if owners[machine] != "" && (m.System != "" || a.System == "") {
			warn(at, fmt.Errorf("has the same address as %s, written differently; two nodes cannot share a machine", owners[machine]))
		}
		owners[machine] = name
	}
}

// checkUsable returns an error if the path's driver cannot use the address.
func (w *ManagementPath) checkUsable(address string) error {
	if err := checkAddress(address, w.address.allowed); err != nil {
		return err
	}
	if strings.ContainsAny(address, "“”„‘’") {
		return errors.New(`the address contains typographic quotes; use " instead`)
	}
	if d, ok := w.provider.driver.(providers.Addressed); ok {
		return d.CheckAddress(address)
	}
	return nil
}
