package kube

import apierrors "k8s.io/apimachinery/pkg/api/errors"

// Narrowed calls list with a field selector, and again without it if the API server rejects it.
// Kubernetes 1.30 has no selectable fields for custom resources, and an older CRD may lack one. The
// caller must therefore filter the result.
func Narrowed[T any](fields string, list func(fields string) (T, error)) (T, error) {
	found, err := list(fields)
	if fields != "" && apierrors.IsBadRequest(err) {
		return list("")
	}
	return found, err
}
