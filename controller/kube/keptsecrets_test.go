package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// scriptedSecret responds with its error, or else with its password.
type scriptedSecret struct {
	password string
	err      error
}

func (s *scriptedSecret) Secret(_ context.Context, namespace, name string) (map[string][]byte, error) {
	if s.err != nil {
		return nil, fmt.Errorf("read secret %s/%s: %w", namespace, name, s.err)
	}
	return map[string][]byte{"password": []byte(s.password)}, nil
}

func TestForbiddenSecretIsKeptOnlyWhileTheFileIsRejected(t *testing.T) {
	forbidden := apierrors.NewForbidden(corev1.Resource("secrets"), "pager", errors.New("no role"))
	server, rejected := &scriptedSecret{}, false
	kept := NewKeptSecrets(server, func() bool { return rejected })
	for _, step := range []struct {
		what, namespace string
		server          scriptedSecret
		rejected        bool
		// want is the password, or empty for the server's error.
		want string
	}{
		{"readable", "a", scriptedSecret{password: "first"}, false, "first"},
		{"rotated", "a", scriptedSecret{password: "second"}, true, "second"},
		{"forbidden before the file arrives", "a", scriptedSecret{err: forbidden}, false, ""},
		{"forbidden with a rejected file", "a", scriptedSecret{err: forbidden}, true, "second"},
		{"never read", "b", scriptedSecret{err: forbidden}, true, ""},
		{"the pod was evicted", "a", scriptedSecret{err: apierrors.NewUnauthorized("no pod")}, true, ""},
		{"the API server is down", "a", scriptedSecret{err: context.DeadlineExceeded}, true, ""},
		{"forbidden after that outage", "a", scriptedSecret{err: forbidden}, true, "second"},
		{"forbidden with a corrected file", "a", scriptedSecret{err: forbidden}, false, ""},
		{"deleted", "a", scriptedSecret{err: apierrors.NewNotFound(corev1.Resource("secrets"), "pager")}, true, ""},
		{"forbidden after its deletion", "a", scriptedSecret{err: forbidden}, true, ""},
	} {
		*server, rejected = step.server, step.rejected
		data, err := kept.Secret(t.Context(), step.namespace, "pager")
		wantErr := step.server.err
		if step.want != "" {
			wantErr = nil
		}
		if got := string(data["password"]); got != step.want || !errors.Is(err, wantErr) {
			t.Errorf("%s: got %q and the error %v, want %q and %v", step.what, got, err, step.want, wantErr)
		}
		if apierrors.IsForbidden(err) && strings.Contains(err.Error(), "has rejected its configuration") != step.rejected {
			t.Errorf("%s: got the error %v, want a mention of the rejected file: %t", step.what, err, step.rejected)
		}
	}
}

// A faulty upgrade withdraws a permission shortly before its file arrives. An administrator withdraws one under a valid file.
func TestSecretThatWasWithdrawnOnPurposeIsForgotten(t *testing.T) {
	for validFor, wantKept := range map[time.Duration]bool{3 * time.Minute: true, 12 * time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			server, rejected := &scriptedSecret{password: "secret"}, false
			kept := NewKeptSecrets(server, func() bool { return rejected })
			readFor := func(d time.Duration) (err error) {
				for range d / time.Minute {
					time.Sleep(time.Minute)
					_, err = kept.Secret(t.Context(), "nodefence", "pager")
				}
				return err
			}
			if err := readFor(time.Minute); err != nil {
				t.Fatal(err)
			}
			server.err = apierrors.NewForbidden(corev1.Resource("secrets"), "pager", errors.New("no role"))
			for range 2 { // The first correction is faulty too.
				if rejected = false; readFor(validFor) == nil {
					t.Error("got the Secret under a valid file, want an error")
				}
				rejected = true
				if err := readFor(time.Hour); (err == nil) != wantKept {
					t.Errorf("after %s of refusals: got the error %v, want the kept copy: %t", validFor, err, wantKept)
				}
			}
		})
	}
}
