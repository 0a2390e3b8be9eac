package fencing

import (
	"reflect"
	"testing"
)

func TestEveryCaseFieldHasALifetime(t *testing.T) {
	for field := range reflect.TypeFor[Case]().Fields() {
		if l := lifetime(field.Tag.Get("lifetime")); l != wholeCase && l != oneBoot && l != oneFailure {
			t.Errorf("Case.%s has the lifetime tag %q, want case, boot or failure", field.Name, l)
		}
	}
}
