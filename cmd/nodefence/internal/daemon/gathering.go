package daemon

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"k8s.io/client-go/dynamic"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/kube"
)

// gatherFor is how long renewals of Leases may wait to be read together with others: nothing
// compared with the seconds between two renewals, of a node or of the leader.
const gatherFor = 250 * time.Millisecond

const (
	// gatherBytes is more than 5,000 nodes' renewals take in that time.
	gatherBytes = 128 << 10
	// floodBytes, read at once, may be all that TCP let the API server send. More may wait there, and the leader's own
	// renewal behind it.
	floodBytes = 32 << 10
	// restBytes is for how much the kernel makes room during a rest.
	restBytes = 1 << 20
)

// newLeaseClient gives a client for Leases. It has a connection of its own: there are hundreds of renewals
// a second in a large cluster, and to wake up for each costs more than to read it.
func newLeaseClient(c *cli.Cluster) (typedcoordinationv1.CoordinationV1Interface, error) {
	client, err := kube.NewRenewalsClient(gathered(c, 0))
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return client, nil
}

// machinesEager is how long the connection for FencingMachines is read at once: a new leader waits for the list of them.
const machinesEager = 10 * time.Second

// newMachineClient gives a client for FencingMachines. A new cluster has thousands to be written, and no case waits for that.
func newMachineClient(c *cli.Cluster) (dynamic.Interface, error) {
	client, err := kube.NewLeanMachinesClient(gathered(c, machinesEager))
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	return client, nil
}

// gathered configures a connection of its own, on which answers gather once it is older than eager.
func gathered(c *cli.Cluster, eager time.Duration) *rest.Config {
	cfg := rest.CopyConfig(c.Config)
	dialer := &net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}
	cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return buffered{conn, bufio.NewReaderSize(&gathering{Conn: conn, from: time.Now().Add(eager)}, gatherBytes)}, nil
	}
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return bufferedWatches{next} })
	return cfg
}

// gathering is a connection that, once everything has been read that has come, lets more come
// before it reads again.
type gathering struct {
	net.Conn
	// from is when it begins to do so.
	from, next time.Time
}

// Read reads what has come.
func (g *gathering) Read(p []byte) (int, error) {
	if err := g.rest(); err != nil {
		return 0, fmt.Errorf("batch responses: %w", err)
	}
	n, err := g.Conn.Read(p)
	if n < min(len(p), floodBytes) && !time.Now().Before(g.from) {
		g.next = time.Now().Add(gatherFor)
	}
	return n, err
}

// rest waits for the next read. Not to read is not enough: the kernel would wake Go's poller for each packet.
func (g *gathering) rest() error {
	if !time.Now().Before(g.next) {
		return nil
	}
	refused := wakeAt(g.Conn, restBytes) != nil
	time.Sleep(time.Until(g.next))
	if refused {
		return nil //nolint:nilerr // that only costs processor time
	}
	return wakeAt(g.Conn, 1)
}

// buffered is a connection that is read through a buffer: TLS would call the kernel for every few records.
type buffered struct {
	net.Conn
	from *bufio.Reader
}

// Read reads from the buffer.
func (b buffered) Read(p []byte) (int, error) { return b.from.Read(p) }

// bufferedWatches takes from a watch all that has come at once. Event by event, HTTP/2 would send the API server a
// packet for each 4 kB that were read.
type bufferedWatches struct{ next http.RoundTripper }

// RoundTrip makes the call.
func (b bufferedWatches) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := b.next.RoundTrip(r)
	if err == nil && r.URL.Query().Has("watch") {
		answer.Body = struct {
			io.Reader
			io.Closer
		}{bufio.NewReaderSize(answer.Body, gatherBytes), answer.Body}
	}
	return answer, err
}

// WrappedRoundTripper lets client-go find the connections behind it.
func (b bufferedWatches) WrappedRoundTripper() http.RoundTripper { return b.next }
