package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// leaves returns the values nested in v by their dotted field names.
func leaves(v reflect.Value, prefix string) map[string]reflect.Value {
	if v.Kind() != reflect.Struct {
		return map[string]reflect.Value{prefix: v}
	}
	all := map[string]reflect.Value{}
	for i := range v.NumField() {
		for name, leaf := range leaves(v.Field(i), strings.TrimPrefix(prefix+"."+v.Type().Field(i).Name, ".")) {
			all[name] = leaf
		}
	}
	return all
}

// valueAt returns the field of the group or the budget that the key's path names in the file.
func valueAt(t *testing.T, k policyKey, g *Group, b *Budget) reflect.Value {
	t.Helper()
	v := reflect.ValueOf(g).Elem()
	if k.inBudget() {
		v = reflect.ValueOf(b).Elem()
	}
	for part := range strings.SplitSeq(strings.TrimPrefix(k.path, "budget."), ".") {
		i, ok := fieldByName(v.Type(), part)
		if !ok {
			t.Fatalf("the file has no key %s", k.path)
		}
		v = v.Field(i)
	}
	return v
}

// TestEveryPolicyFieldHasAKey sets each field of fencing.Policy alone. It must arrive at the path in
// its row of the table, and come back to that field and no other.
func TestEveryPolicyFieldHasAKey(t *testing.T) {
	fields := leaves(reflect.ValueOf(fencing.Policy{}), "")
	delete(fields, "Group") // The group's name.
	if rows := policyKeys(&Group{}, &Budget{}, &fencing.Policy{}); len(rows) != len(fields) {
		t.Errorf("got %d rows for %d fields, want one row for each", len(rows), len(fields))
	}
	for field := range fields {
		var (
			g Group
			b Budget
			p fencing.Policy
		)
		switch v := leaves(reflect.ValueOf(&p).Elem(), "")[field]; {
		case v.CanInt():
			v.SetInt(1)
		case v.CanUint():
			v.SetUint(1)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.String:
			v.SetString("x")
		default:
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		keys := policyKeys(&g, &b, &p)
		i := slices.IndexFunc(keys, func(k policyKey) bool { return k.field == field })
		if i < 0 {
			t.Errorf("fencing.Policy.%s has no row in policyKeys", field)
			continue
		}
		keys[i].fromPolicy()
		if valueAt(t, keys[i], &g, &b).IsZero() {
			t.Errorf("%s does not arrive at %s", field, keys[i].path)
		}
		if got := makePolicy(&g, b); !reflect.DeepEqual(got, p) {
			t.Errorf("%s comes back as %+v, want %+v", field, got, p)
		}
	}
}
