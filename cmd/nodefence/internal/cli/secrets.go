package cli

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/kube"
)

// UncheckedError is a failed read that leaves open whether the object exists, and what it contains. It is no reason to replace
// the object, and says nothing about what the controller can read.
type UncheckedError struct{ Err error }

func (e UncheckedError) Error() string { return e.Err.Error() + " (not checked)" }
func (e UncheckedError) Unwrap() error { return e.Err }

// UncheckedCause returns the cause of the UncheckedError that err wraps, or nil.
func UncheckedCause(err error) error {
	unchecked, _ := errors.AsType[UncheckedError](err)
	return unchecked.Err
}

// Secrets returns a getter with the user's permissions. Each of its errors is NotFound, or else an UncheckedError.
func Secrets(api kube.API) config.SecretGetter { return userSecrets{kube.SecretReader{Client: api}} }

type userSecrets struct{ from config.SecretGetter }

func (s userSecrets) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	data, err := s.from.Secret(ctx, namespace, name)
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, UncheckedError{err}
	}
	return data, err
}
