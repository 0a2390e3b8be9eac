package ui

import (
	"fmt"
	"net/http"
	"strings"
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

// TestViewersLeaveASlowAPIServerAlone keeps several pages open. Whichever pages they are, the API server must get
// its pauses, and no viewer may wait for it.
func TestViewersLeaveASlowAPIServerAlone(t *testing.T) {
	const viewerCount = 8
	const watched, firstLoads, pause = 3 * time.Minute, time.Minute, 5 * time.Second
	for _, paths := range [][]string{{Root}, {"/namespaces/shop"}, {Root, "/namespaces/shop", "/fleet/namespaces/shop", "/fleet/nodes"}} {
		for _, tt := range []struct {
			open   int
			delay  time.Duration
			fails  bool
			status int
		}{
			{open: 40, delay: 4 * time.Second, status: http.StatusOK},
			{open: 0, delay: 3 * time.Second, status: http.StatusOK},
			{open: 40, delay: 3 * time.Second, fails: true, status: http.StatusBadGateway},
		} {
			t.Run(fmt.Sprintf("%d paths from %s, %+v", len(paths), paths[0][1:], tt), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					api, nodes := largeOutage(t, 50, tt.open)
					slow, busy := slowAPIServer(api, tt.delay, tt.fails)
					s, start := newVirtualSite(t, slow, nodes...), time.Now()
					var viewers sync.WaitGroup
					for i := range viewerCount {
						path := paths[i%len(paths)]
						viewers.Go(func() {
							for time.Sleep(pause * time.Duration(i) / viewerCount); time.Since(start) < watched; time.Sleep(pause) {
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

// TestSlowLoadIsCompleted lets each request take almost its timeout, in the first load and in one after all cases have changed.
func TestSlowLoadIsCompleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api, nodes := largeOutage(t, 600, 600)
		s := newVirtualSite(t, &apiServer{misbehave: func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(readTimeout - time.Second)
			api.ServeHTTP(w, r)
		}}, nodes...)
		_, body := s.get(t, Root)
		contains(t, body, "600 workloads are down")
		for _, fc := range api.cases {
			fc.Status.Workloads, fc.ResourceVersion = nil, "2"
		}
		for began := time.Now(); strings.Contains(body, "600 workloads are down"); time.Sleep(5 * time.Second) {
			var status int
			if status, body = s.getOnce(t, Root); status != http.StatusOK || time.Since(began) > maxPause+loadTimeout {
				t.Fatalf("got status %d after %s, want the previous snapshot and then a new one", status, time.Since(began))
			}
		}
	})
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
