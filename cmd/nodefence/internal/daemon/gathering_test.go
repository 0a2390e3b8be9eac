package daemon

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// arrivals is a connection on which there are always so many bytes.
type arrivals struct {
	net.Conn
	there int
}

func (a arrivals) Read(p []byte) (int, error) { return min(a.there, len(p)), nil }

// A few bytes wait for others; a list that is still coming is read at once.
func TestGathering(t *testing.T) {
	for name, c := range map[string]struct {
		there int
		eager time.Duration
		takes time.Duration // for ten reads
	}{
		"renewals":      {there: 300, takes: 9 * gatherFor},
		"a full window": {there: 60_000, takes: 0},
		"a new leader":  {there: 300, eager: machinesEager, takes: 0},
		"a list":        {there: 1 << 20, takes: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, begin := gathering{Conn: arrivals{there: c.there}, from: time.Now().Add(c.eager)}, time.Now()
				for range 10 {
					if n, err := conn.Read(make([]byte, gatherBytes)); err != nil || n != min(c.there, gatherBytes) {
						t.Fatalf("%d bytes, %v", n, err)
					}
				}
				if took := time.Since(begin); took != c.takes {
					t.Errorf("ten reads took %s, not %s", took, c.takes)
				}
			})
		})
	}
}
