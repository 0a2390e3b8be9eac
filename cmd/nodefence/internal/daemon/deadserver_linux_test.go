package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/controller/kube"
)

// connectToService connects as the controller does, to an address with several API servers behind it. After powerLoss,
// the existing connections drop every packet without a FIN or RST, and new connections work.
func connectToService(t *testing.T, handler http.HandlerFunc) (cl *cli.Cluster, powerLoss func()) {
	t.Helper()
	var conns sync.Map
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/version" {
			fmt.Fprint(w, `{"major":"1","minor":"34","gitVersion":"v1.34.0"}`)
			return
		}
		handler(w, r)
	}))
	server.EnableHTTP2 = true
	server.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		tcp := c.(interface{ NetConn() net.Conn }).NetConn().(*net.TCPConn)
		_ = tcp.SetKeepAlive(false)
		conns.Store(tcp, true)
		return ctx
	}
	server.StartTLS()
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })

	var f controllerFlags
	f.cluster.Kubeconfig = clitest.Context{Server: server.URL, Insecure: true}.Kubeconfig(t)
	cl, err := newCluster(f.accessWithLimit(200, 400))
	if err != nil {
		t.Fatal(err)
	}
	return cl, func() {
		time.Sleep(500 * time.Millisecond) // The server must have nothing left to retransmit.
		for c := range conns.Range {
			raw, err := c.(*net.TCPConn).SyscallConn()
			if err != nil {
				t.Fatal(err)
			}
			_ = raw.Control(func(fd uintptr) { // This fails only if the connection is closed.
				// No packet has this TTL. Unlike a socket filter, the option never needs privileges.
				if err := unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255); err != nil {
					t.Fatal(err)
				}
			})
		}
	}
}

// TestLeaseClientLeavesADeadAPIServer checks that the leader can reach its Lease again before the cluster state counts as
// unknown. On a stacked control plane, the machine that fails also runs one of the API servers.
func TestLeaseClientLeavesADeadAPIServer(t *testing.T) {
	t.Parallel()
	cl, powerLoss := connectToService(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"nodefence"}}`)
	})
	client, err := newLeaseClient(cl.Config)
	if err != nil {
		t.Fatal(err)
	}
	read := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := client.Leases("nodefence").Get(ctx, "nodefence", metav1.GetOptions{})
		return err
	}
	if err := read(); err != nil {
		t.Fatal(err)
	}
	powerLoss()
	for failed := 1; read() != nil; failed++ {
		if failed > 2 {
			t.Fatal("after three requests, the Lease client still uses its connection to the dead API server")
		}
	}
}

// TestWatchesResumeAfterAPowerLoss checks that the informers on both connections continue without listing again.
func TestWatchesResumeAfterAPowerLoss(t *testing.T) {
	t.Parallel()
	var lists atomic.Int32
	watches := make(chan struct{}, 100)
	cl, powerLoss := connectToService(t, func(w http.ResponseWriter, r *http.Request) {
		switch query := r.URL.Query(); {
		case r.URL.Path == "/readyz":
		case query.Has("sendInitialEvents"):
			w.WriteHeader(http.StatusUnprocessableEntity)
		case query.Has("watch"):
			w.(http.Flusher).Flush()
			watches <- struct{}{}
			<-r.Context().Done()
		default:
			lists.Add(1)
			fmt.Fprint(w, `{"apiVersion":"coordination.k8s.io/v1","kind":"LeaseList","metadata":{"resourceVersion":"7"}}`)
		}
	})
	batched, err := newLeaseClient(cl.Config)
	if err != nil {
		t.Fatal(err)
	}
	clients := []typedcoordinationv1.LeasesGetter{cl.API.CoordinationV1(), batched}
	for _, client := range clients {
		go kube.NewInformer(cl.API, client.Leases("nodefence"), &coordinationv1.Lease{}, nil).RunWithContext(t.Context())
	}
	awaitWatches := func() {
		t.Helper()
		for i := range clients {
			select {
			case <-watches:
			case <-time.After(40 * time.Second):
				t.Fatalf("got %d new watches, want %d", i, len(clients))
			}
		}
	}
	awaitWatches()
	powerLoss()
	awaitWatches()
	if got := int(lists.Load()); got != len(clients) {
		t.Errorf("got %d lists, want only the first %d", got, len(clients))
	}
}
