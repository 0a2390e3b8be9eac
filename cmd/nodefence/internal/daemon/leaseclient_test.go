package daemon

import (
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	restwatch "k8s.io/client-go/rest/watch"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// steadyConn is a connection that always has the same number of bytes available.
type steadyConn struct {
	net.Conn
	available int
}

func (c steadyConn) Read(p []byte) (int, error) { return min(c.available, len(p)), nil }

// TestBatchingConn checks that small reads are delayed to form batches, and that a large response is read without delay.
func TestBatchingConn(t *testing.T) {
	for name, c := range map[string]struct {
		available int
		takes     time.Duration // for ten reads
	}{
		"renewals":      {available: 300, takes: 9 * batchDelay},
		"a full window": {available: 60_000, takes: 0},
		"a list":        {available: 1 << 20, takes: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, begin := batchingConn{Conn: steadyConn{available: c.available}}, time.Now()
				for range 10 {
					if n, err := conn.Read(make([]byte, batchBytes)); err != nil || n != min(c.available, batchBytes) {
						t.Fatalf("got %d bytes and error %v, want %d bytes", n, err, min(c.available, batchBytes))
					}
				}
				if took := time.Since(begin); took != c.takes {
					t.Errorf("ten reads took %s, want %s", took, c.takes)
				}
			})
		})
	}
}

// TestLeaseClientWatchesWithProtobuf checks that a renewal arrives whole through the batched connection.
func TestLeaseClientWatchesWithProtobuf(t *testing.T) {
	want := &coordinationv1.Lease{
		TypeMeta:   metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
		ObjectMeta: metav1.ObjectMeta{Name: "node-1"},
		Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: time.Unix(1000, 123456000)}},
	}
	server := clitest.NewAPIServer(t, clitest.Routes{"*": clitest.Handler(func(w http.ResponseWriter, r *http.Request) {
		if accept := r.Header.Get("Accept"); !strings.HasPrefix(accept, runtime.ContentTypeProtobuf) {
			t.Errorf("the client accepts %q, want protobuf first", accept)
		}
		w.Header().Set("Content-Type", runtime.ContentTypeProtobuf)
		codec, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeProtobuf)
		frames := streaming.NewEncoder(codec.StreamSerializer.NewFrameWriter(w), codec.StreamSerializer)
		if err := restwatch.NewEncoder(frames, codec.Serializer).Encode(&watch.Event{Type: watch.Modified, Object: want}); err != nil {
			t.Error(err)
		}
	})})
	client, err := newLeaseClient(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	w, err := client.Leases("kube-node-lease").Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	event := <-w.ResultChan()
	if got, ok := event.Object.(*coordinationv1.Lease); !ok || got.Name != want.Name || !got.Spec.RenewTime.Equal(want.Spec.RenewTime) {
		t.Errorf("got %+v, want %+v", event, want)
	}
}
