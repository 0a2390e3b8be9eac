package controlplane

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

// poll retries try until it succeeds or ctx ends. The error names what, and the last failure.
func poll(ctx context.Context, what string, try func(context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w; last error: %w", what, context.Cause(ctx), err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// waitFor is like poll, but fails if the process exits.
func (p *Process) waitFor(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute) // Several API servers may be starting on a busy machine.
	defer cancel()
	gone := false
	err := poll(ctx, p.Name, func(ctx context.Context) error {
		if p.Exited() {
			gone = true
			cancel()
			return p.Failure()
		}
		return try(ctx)
	})
	if gone {
		return p.Failure()
	}
	return err
}

func (p *Process) waitHTTP(ctx context.Context, url string) error {
	return p.waitFor(ctx, func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", url, resp.Status)
		}
		return nil
	})
}

func (p *Process) waitFile(ctx context.Context, path string) error {
	return p.waitFor(ctx, func(context.Context) error {
		_, err := os.Stat(path)
		return err
	})
}

// writeKey writes a new private key that signs service account tokens.
func writeKey(path string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	return os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600)
}
