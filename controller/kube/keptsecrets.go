package kube

import (
	"context"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config"
)

// KeptSecrets returns its last copy of a forbidden Secret while the configuration file is rejected. The chart derives the
// permissions from that file, so a faulty upgrade can withdraw a Secret that the configuration in effect still needs, such as
// the pager's. With a valid file, a refusal is an error as usual.
type KeptSecrets struct {
	from         config.SecretGetter
	fileRejected func() bool

	mu sync.Mutex
	// last outlives a refusal, because a permission ends a minute or two before the kubelet delivers the file.
	last map[types.NamespacedName]map[string][]byte
}

// NewKeptSecrets returns a KeptSecrets that reads from another getter. fileRejected reports whether the file is rejected now.
func NewKeptSecrets(from config.SecretGetter, fileRejected func() bool) *KeptSecrets {
	return &KeptSecrets{from: from, fileRejected: fileRejected, last: map[types.NamespacedName]map[string][]byte{}}
}

// Secret returns the Secret's data, which must not be modified.
func (k *KeptSecrets) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	data, err := k.from.Secret(ctx, namespace, name)
	key := types.NamespacedName{Namespace: namespace, Name: name}
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case err == nil:
		k.last[key] = data
	case apierrors.IsNotFound(err):
		delete(k.last, key)
	case apierrors.IsForbidden(err) && k.fileRejected():
		if last, known := k.last[key]; known {
			return last, nil
		}
		return nil, fmt.Errorf("nodefence has rejected its configuration file, whose installation may have withdrawn a permission, so fix that file first: %w", err)
	}
	return data, err
}
