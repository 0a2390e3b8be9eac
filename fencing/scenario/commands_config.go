package scenario

import (
	"cmp"
	"encoding"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// policyFields maps the keywords of the policy command to the fields of fencing.Policy. A keyword is
// the field's name in kebab case, so a new field needs no change here.
var policyFields = keywordsOf(reflect.TypeFor[fencing.Policy](), "", nil)

// policyAliases are shorter keywords that existing scenarios use.
var policyAliases = map[string]string{
	"attempts": "power-off-attempts", "interval": "read-interval", "retry": "power-off-retry", "watch": "watch-every",
	"max-concurrent": "budget-max-concurrent", "cooldown": "budget-cooldown",
	"domain-max-concurrent": "budget-per-domain-max-concurrent", "domain-max-unhealthy": "budget-per-domain-max-unhealthy",
}

var capital = regexp.MustCompile(`\B[A-Z]`)

// keywordsOf returns the index of every field nested in t, by its keyword.
func keywordsOf(t reflect.Type, prefix string, index []int) map[string][]int {
	all := map[string][]int{}
	for _, f := range reflect.VisibleFields(t) {
		keyword, at := prefix+strings.ToLower(capital.ReplaceAllString(f.Name, "-$0")), slices.Concat(index, f.Index)
		if f.Type.Kind() == reflect.Struct {
			maps.Copy(all, keywordsOf(f.Type, keyword+"-", at))
		} else {
			all[keyword] = at
		}
	}
	return all
}

func (w *World) cmdPolicy(a *args) {
	p := &w.policy
	if w.given != nil { // Replay a recorded decision under another policy.
		p = &w.given.Policy
	}
	for _, key := range slices.Sorted(maps.Keys(a.values)) {
		index, known := policyFields[cmp.Or(policyAliases[key], key)]
		if !known {
			continue // args.done reports it.
		}
		switch field := reflect.ValueOf(p).Elem().FieldByIndex(index).Addr().Interface().(type) {
		case encoding.TextUnmarshaler:
			a.text(key, field)
		case *time.Duration:
			a.duration(key, field)
		case *int:
			a.number(key, field)
		case *bool:
			a.boolean(key, field)
		case *string:
			a.string(key, field)
		case *[]string:
			var list string
			a.string(key, &list)
			*field = strings.Fields(strings.ReplaceAll(list, ",", " "))
		}
	}
	if errs := p.Validate(); len(errs) > 0 {
		a.fail(errs[0])
	}
	w.reconcile()
}

// bmcDrivers lists the drivers that a scenario can name, and whether the power watch reads them by default.
var bmcDrivers = map[string]bool{"redfish": true, "ipmi": true, "bmc": false, "fenceagent": false, "tinkerbell": false, "webhook": false}

// cmdDriver makes a provider, by default the first, the BMC of a server. It gives the policy that driver's defaults.
func (w *World) cmdDriver(a *args) {
	driver, name := a.word(), a.word()
	b := w.providerNamed(name)
	watched, known := bmcDrivers[driver]
	switch {
	case !known:
		a.fail(fmt.Errorf("unknown driver %q; use one of %s", driver, strings.Join(slices.Sorted(maps.Keys(bmcDrivers)), ", ")))
		return
	case name != "" && b.provider != name:
		a.fail(fmt.Errorf("there is no provider %q", name))
		return
	case b.supply, b.watchdog:
		a.fail(fmt.Errorf("provider %q is an outlet or a watchdog", b.provider))
		return
	}
	b.isBMC = true
	b.unwatched = !watched && b != w.providers[0]
	w.policy.Hold = max(w.policy.Hold, fencing.BMCHold)
	if watched && w.policy.WatchEvery == 0 {
		w.policy.WatchEvery = fencing.BMCWatchEvery
	}
	w.reconcile()
}

func (w *World) cmdExpect(a *args) {
	a.string("uuid", &w.expect.UUID)
	a.string("serial", &w.expect.Serial)
	a.boolean("shared", &w.expect.SharedUUID)
	a.string("learned-uuid", &w.expect.Learned.UUID)
	a.string("learned-serial", &w.expect.Learned.Serial)
	w.reconcile()
}

// cmdConfig removes or restores the machine's address.
func (w *World) cmdConfig(a *args) {
	if !a.string("unaddressed", &w.providers[0].unaddressed) {
		w.providers[0].unaddressed = ""
	}
	w.reconcile()
}
