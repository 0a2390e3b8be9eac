package ui

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowAPIServer delays each list of the cases' rows, and then fails it if fails is set. It adds up the time that those lists take.
func slowAPIServer(api *apiServer, delay time.Duration, fails bool) (slow *apiServer, busy *atomic.Int64) {
	busy = &atomic.Int64{}
	return &apiServer{misbehave: func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/apis/nodefence.io/v1alpha1/fencingcases" || !r.URL.Query().Has("includeObject") {
			api.ServeHTTP(w, r)
			return
		}
		time.Sleep(delay)
		busy.Add(int64(delay))
		if fails {
			http.Error(w, "overloaded", http.StatusInternalServerError)
			return
		}
		api.ServeHTTP(w, r)
	}}, busy
}

// TestViewersLeaveASlowAPIServerAlone keeps 20 pages open for 5 minutes. Whichever pages they are, the API server must get
// its pauses, and no viewer may wait for it.
func TestViewersLeaveASlowAPIServerAlone(t *testing.T) {
	const watched, firstLoads, pause = 5 * time.Minute, time.Minute, 5 * time.Second
	for _, paths := range [][]string{{Root}, {"/namespaces/shop"}, {Root, "/namespaces/shop", "/fleet/namespaces/shop", "/fleet/nodes"}} {
		for _, tt := range []struct {
			open   int
			delay  time.Duration
			fails  bool
			status int
		}{
			{open: 40, delay: 4 * time.Second, status: http.StatusOK},
			{open: 40, delay: 12 * time.Second, status: http.StatusOK},
			{open: 0, delay: 3 * time.Second, status: http.StatusOK},
			{open: 40, delay: 3 * time.Second, fails: true, status: http.StatusBadGateway},
		} {
			t.Run(fmt.Sprintf("%d paths from %s, %+v", len(paths), paths[0][1:], tt), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					api, nodes := largeOutage(t, 50, tt.open)
					slow, busy := slowAPIServer(api, tt.delay, tt.fails)
					s, start := newVirtualSite(t, slow, nodes...), time.Now()
					var viewers sync.WaitGroup
					for i := range 20 {
						path := paths[i%len(paths)]
						viewers.Go(func() {
							for time.Sleep(pause * time.Duration(i) / 20); time.Since(start) < watched; time.Sleep(pause) {
								began := time.Now()
								status, _ := s.getOnce(t, path)
								if began.Sub(start) > firstLoads && (status != tt.status || time.Since(began) > refreshWait) {
									t.Errorf("%s: got status %d after %s, want %d after at most %s", path, status, time.Since(began), tt.status, refreshWait)
									return
								}
							}
						})
					}
					viewers.Wait()
					time.Sleep(loadTimeout)
					if got := time.Duration(busy.Load()); got > watched*3/4 {
						t.Errorf("the lists took %s of %s, want pauses for at least a quarter of the time", got, watched)
					}
				})
			})
		}
	}
}

// TestRareRequestsForJSONAreAnswered covers a client that returns only after the previous result has expired.
func TestRareRequestsForJSONAreAnswered(t *testing.T) {
	for _, open := range []int{0, 40} {
		synctest.Test(t, func(t *testing.T) {
			api, nodes := largeOutage(t, 50, open)
			slow, _ := slowAPIServer(api, firstWait+time.Second, false)
			s := newVirtualSite(t, slow, nodes...)
			for range 3 {
				if status, body := s.getOnce(t, "/namespaces/shop/outages"); status != http.StatusOK {
					t.Errorf("%d open cases: got status %d, want 200: %s", open, status, body)
				}
				time.Sleep(2 * usableFor)
			}
		})
	}
}
