package web

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/client-go/rest"
	clocktesting "k8s.io/utils/clock/testing"
)

func TestMetricsStayReachableWhileReviewsFail(t *testing.T) {
	var failing, revoked atomic.Bool
	api := newAPIServer(t)
	api.misbehave = func(w http.ResponseWriter, _ *http.Request, _, _ string) bool {
		switch {
		case failing.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case revoked.Load():
			writeJSON(w, authenticationv1.TokenReview{})
		}
		return failing.Load() || revoked.Load()
	}
	r, err := newReviewer(&rest.Config{Host: api.URL})
	if err != nil {
		t.Fatal(err)
	}
	clock := clocktesting.NewFakeClock(time.Now())
	r.permits = cache.NewLRUExpireCacheWithClock(maxPermits, clock)
	r.scrapers = cache.NewLRUExpireCacheWithClock(maxPermits, clock)
	for _, step := range []struct {
		name             string
		after            time.Duration
		failing, revoked bool
		want             reviewResult
	}{
		{"an unknown scraper in an outage", 0, true, false, notReviewed},
		{"the first review", 0, false, false, permitted},
		{"a known scraper in an outage", 2 * permitTTL, true, false, permitted},
		{"after a long outage", scraperTTL, true, false, notReviewed},
		{"the next review", 0, false, false, permitted},
		{"a revoked token", 2 * permitTTL, false, true, unauthenticated},
		{"a revoked token in an outage", 0, true, true, notReviewed},
	} {
		clock.Step(step.after)
		failing.Store(step.failing)
		revoked.Store(step.revoked)
		if got, err := r.Review(t.Context(), readerToken, "get", "/metrics"); got != step.want {
			t.Errorf("%s: got the answer %d (%v), want %d", step.name, got, err, step.want)
		}
	}
}
