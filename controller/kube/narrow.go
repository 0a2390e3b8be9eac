package kube

import apierrors "k8s.io/apimachinery/pkg/api/errors"

// Narrowed asks for the custom resources that a field selector chooses, and for all where the API server cannot select by
// that field: Kubernetes 1.30 by none, a later one by none that the installed definition lacks. So the caller has to
// expect others, too.
func Narrowed[T any](fields string, list func(fields string) (T, error)) (T, error) {
	found, err := list(fields)
	if fields != "" && apierrors.IsBadRequest(err) {
		return list("")
	}
	return found, err
}
