package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/providers"
)

// AddressWarnings returns a warning for each address that cannot work. These are not errors, because the other machines
// remain usable.
func (c *Configuration) AddressWarnings() (all []Problem) {
	for i := range c.Groups {
		for _, mp := range c.Groups[i].managementPaths {
			all = append(all, mp.warnings...)
		}
	}
	return all
}

// findAddressWarnings collects the warnings of a valid configuration, while p still has its line
// numbers.
func findAddressWarnings(c *Configuration, p *problems) {
	for i := range c.Groups {
		for _, mp := range c.Groups[i].managementPaths {
			mp.findAddressWarnings(func(path string, err error) {
				if err != nil {
					mp.warnings = append(mp.warnings, Problem{Path: path, Line: p.at(path), Message: err.Error()})
				}
			})
		}
	}
}

func (mp *ManagementPath) findAddressWarnings(warn func(path string, err error)) {
	a := mp.addressing
	fixed, _, varies := strings.Cut(a.Template, "{{")
	scheme, _, isURL := strings.Cut(fixed, "://")
	switch at := mp.path + ".machine.template"; {
	case varies && isURL:
		err := checkAddressSyntax(scheme + "://host")
		// If a driver accepts a plain https URL, only the scheme can be the cause of this error.
		if d, ok := mp.provider.driver.(providers.Addressed); ok && err == nil && d.CheckAddress("https://host") == nil {
			err = d.CheckAddress(scheme + "://host")
		}
		warn(at, err)
	case !varies && fixed != "":
		warn(at, mp.checkUsable(strings.TrimSpace(fixed)))
	}
	owners := map[[2]string]string{}
	for _, name := range slices.Sorted(maps.Keys(a.Nodes)) {
		m := a.Nodes[name]
		at := key(mp.path+".machine.nodes", name)
		warn(join(at, "address"), mp.checkUsable(m.Address))
		machine := [2]string{CanonicalAddress(m.Address), m.System}
		if owners[machine] != "" && (m.System != "" || a.System == "") {
			warn(at, fmt.Errorf("has the same address as %s, written differently; two nodes cannot share a machine", owners[machine]))
		}
		owners[machine] = name
	}
}

// checkUsable returns an error if the path's driver cannot use the address.
func (mp *ManagementPath) checkUsable(address string) error {
	if err := checkAddress(address, mp.address.allowed); err != nil {
		return err
	}
	if strings.ContainsAny(address, "“”„‘’") {
		return errors.New(`the address contains typographic quotes; use " instead`)
	}
	if d, ok := mp.provider.driver.(providers.Addressed); ok {
		return d.CheckAddress(address)
	}
	return nil
}
