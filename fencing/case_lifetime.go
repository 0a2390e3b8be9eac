package fencing

import (
	"reflect"
	"slices"
)

// lifetime says how long a field of Case keeps its value. The case of a flapping node outlasts several failures and boots,
// and what it knew about one must not decide the next (S11). Each field declares its lifetime in a struct tag, which also
// covers its nested fields.
type lifetime string

const (
	// wholeCase lasts until it is overwritten.
	wholeCase lifetime = "case"
	// oneBoot ends when the case follows its node to a new boot.
	oneBoot lifetime = "boot"
	// oneFailure ends when the node returns.
	oneFailure lifetime = "failure"
)

// forget clears the fields whose lifetime has ended, except those that are set in kept, whose values they take. A new field is
// therefore forgotten unless a caller names it.
//
//nolint:gocritic // kept is a literal at every call
func (c *Case) forget(ended lifetime, kept Case) {
	next := *c // Reflection on c would move every decider to the heap.
	from := reflect.ValueOf(kept)
	for field, value := range reflect.ValueOf(&next).Elem().Fields() {
		if lifetime(field.Tag.Get("lifetime")) == ended {
			value.Set(from.FieldByIndex(field.Index))
		}
	}
	*c = next
}

// noted reports whether the timeline has an entry with that reason, from the whole case or from its current failure.
func (c *Case) noted(scope lifetime, r Reason) bool {
	return slices.ContainsFunc(c.Timeline, func(e Entry) bool {
		return e.Reason == r && (scope == wholeCase || !e.At.Before(c.LiveChangedAt))
	})
}
