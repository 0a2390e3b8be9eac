package config

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestFreshnessFollowsTheCAs(t *testing.T) {
	_, ca := tlsEndpoint(t)
	synctest.Test(t, func(t *testing.T) {
		text := withTLS(t, "caSecret: {name: ca}", "")
		secrets := clusterSecrets{"fencing/ca": {"ca.crt": ca}}
		first, err := mustParse(t, text).InCluster(t.Context(), "fencing", secrets)
		noError(t, err)
		freshness := &Freshness{}
		run := watchRun{
			Watcher: &Watcher{Path: tempFile(t, text), Registry: stubRegistry(), Freshness: freshness}, current: first, onError: func(error) {},
			onChange: func(*Configuration) {
				time.Sleep(time.Second)
				if time.Since(freshness.AsOf()) < time.Second {
					t.Error("AsOf has advanced before a change was reported")
				}
			},
		}
		if !freshness.AsOf().IsZero() {
			t.Error("AsOf is set before the first read")
		}
		expectAge := func(step string, want time.Duration) {
			t.Helper()
			run.reload()
			time.Sleep(time.Minute)
			if got := time.Since(freshness.AsOf()).Truncate(time.Minute); got != want {
				t.Errorf("a minute after %s: got the age %s, want %s", step, got, want)
			}
		}
		edit := func(text string) { noError(t, os.WriteFile(run.Path, []byte(text), 0o600)) }
		expectAge("the first read", time.Minute)
		clear(secrets)
		expectAge("a failed read", 2*time.Minute)
		edit(text + "# edited\n")
		expectAge("an edit with a failed read", 3*time.Minute)
		secrets["fencing/ca"] = map[string][]byte{"ca.crt": append(ca, ca...)}
		expectAge("a new CA", time.Minute)
		edit(withTLS(t, "insecureSkipVerify: true", ""))
		expectAge("the removal of the CA", 0)
		edit(withTLS(t, "insecureSkipVerify: false", ""))
		expectAge("another edit", 0)
	})
}

// The kubelet may not have mounted the latest CA yet.
func TestFreshnessAllowsForAMountedCA(t *testing.T) {
	_, ca := tlsEndpoint(t)
	text := withTLS(t, "caFile: "+tempFile(t, string(ca)), "")
	synctest.Test(t, func(t *testing.T) {
		freshness := &Freshness{}
		run := watchRun{
			Watcher: &Watcher{Path: tempFile(t, text), Registry: stubRegistry(), Freshness: freshness}, current: mustParse(t, text),
			onChange: func(*Configuration) {}, onError: func(err error) { t.Error(err) },
		}
		run.reload()
		if got := time.Since(freshness.AsOf()); got != MountDelay {
			t.Errorf("got the age %s, want %s", got, MountDelay)
		}
	})
}
