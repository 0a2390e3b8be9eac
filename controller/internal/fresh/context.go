package fresh

import (
	"context"
	"time"
)

type secretsKey struct{}

// WithCurrentSecrets returns a context in which a cached Secret is read from the API server again.
func WithCurrentSecrets(ctx context.Context) context.Context {
	return context.WithValue(ctx, secretsKey{}, true)
}

// WantsCurrentSecrets reports whether ctx comes from WithCurrentSecrets.
func WantsCurrentSecrets(ctx context.Context) bool { return ctx.Value(secretsKey{}) != nil }

type readAtKey struct{}

// WithReadAt returns a context in which NoteReadAt moves *at back to when the oldest Secret in use was read. Only one goroutine
// may use that context.
func WithReadAt(ctx context.Context, at *time.Time) context.Context {
	return context.WithValue(ctx, readAtKey{}, at)
}

// NoteReadAt records that the caller got a Secret that was read from the API server at the given time.
func NoteReadAt(ctx context.Context, readAt time.Time) {
	if at, ok := ctx.Value(readAtKey{}).(*time.Time); ok && readAt.Before(*at) {
		*at = readAt
	}
}
