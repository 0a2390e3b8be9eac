package kube

import (
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Unreadable is an object that does not decode, because it is corrupt or from a later version.
type Unreadable struct {
	*unstructured.Unstructured
	Err error
}

// unreadableError lists the objects that did not decode. The others are returned with it.
type unreadableError struct{ Objects []Unreadable }

// Error describes the first object's error.
func (e *unreadableError) Error() string {
	if more := len(e.Objects) - 1; more > 0 {
		return fmt.Sprintf("%v, and %d more cannot be read", e.Objects[0].Err, more)
	}
	return e.Objects[0].Err.Error()
}

// Unwrap returns the first object's error.
func (e *unreadableError) Unwrap() error { return e.Objects[0].Err }

// SplitUnreadable returns the objects of an *unreadableError and a nil error, so that they do not block
// the readable ones. It passes other errors on.
func SplitUnreadable(err error) ([]Unreadable, error) {
	if e, ok := errors.AsType[*unreadableError](err); ok {
		return e.Objects, nil
	}
	return nil, err
}

// Text returns the string at path. ok is false if the value has another type, but true if it is
// absent.
func (u Unreadable) Text(path ...string) (text string, ok bool) {
	text, _, err := unstructured.NestedString(u.Object, path...)
	return text, err == nil
}
