package fencing

import (
	"reflect"
	"testing"
	"time"
)

func TestEveryCaseFieldHasALifetime(t *testing.T) {
	for field := range reflect.TypeFor[Case]().Fields() {
		if l := lifetime(field.Tag.Get("lifetime")); l != wholeCase && l != oneBoot && l != oneFailure {
			t.Errorf("Case.%s has the lifetime tag %q, want case, boot or failure", field.Name, l)
		}
	}
}

// fill gives every exported field of v, and all that it contains, a value other than zero.
func fill(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0)))
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fill(value)
			}
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.String:
		v.SetString("set")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	}
}

func TestForgetClearsALifetimeExceptForTheKeptFields(t *testing.T) {
	var full Case
	fill(reflect.ValueOf(&full).Elem())
	for _, ended := range []lifetime{oneBoot, oneFailure} {
		c := full
		c.forget(ended, Case{Name: "ignored", BootID: full.BootID, Storage: full.Storage})
		for field, value := range reflect.ValueOf(c).Fields() {
			want := reflect.ValueOf(full).FieldByIndex(field.Index)
			if want.IsZero() {
				t.Fatalf("fill did not set Case.%s", field.Name)
			}
			if lifetime(field.Tag.Get("lifetime")) == ended && field.Name != "BootID" && field.Name != "Storage" {
				want = reflect.Zero(field.Type)
			}
			if !reflect.DeepEqual(value.Interface(), want.Interface()) {
				t.Errorf("after the end of a %s, got Case.%s = %v, want %v", ended, field.Name, value, want)
			}
		}
	}
}
