package fresh

import "context"

type secretsKey struct{}

// WithCurrentSecrets returns a context in which a cached Secret is read from the API server again.
func WithCurrentSecrets(ctx context.Context) context.Context {
	return context.WithValue(ctx, secretsKey{}, true)
}

// WantsCurrentSecrets reports whether ctx comes from WithCurrentSecrets.
func WantsCurrentSecrets(ctx context.Context) bool { return ctx.Value(secretsKey{}) != nil }
