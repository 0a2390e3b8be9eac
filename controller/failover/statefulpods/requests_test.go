package statefulpods_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/failover/statefulpods"
)

// client-go obeys a 429's Retry-After header inside the call, which therefore looks unanswered.
func TestCallThatClientGoIsRetryingIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tasks sync.WaitGroup
		var requests atomic.Int64
		client := typedcorev1.NewForConfigOrDie(&rest.Config{Host: "http://127.0.0.1", Transport: &http.Transport{
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				tasks.Go(func() {
					defer far.Close()
					if r, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
						requests.Add(1)
						_, _ = io.Copy(io.Discard, r.Body)
						_, _ = io.WriteString(far, "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 4\r\nConnection: close\r\n\r\n")
					}
				})
				return near, nil
			},
		}})
		pods := []*corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", UID: "1"}}}
		d := statefulpods.New(&statefulpods.Deleter{
			Now:   time.Now,
			Pods:  func(string) statefulpods.Pods { return statefulpods.Pods{All: pods, Stateful: pods} },
			Check: func(context.Context, string) (bool, error) { return true, nil },
			Mark:  func(context.Context, *corev1.Pod, time.Duration) error { return nil },
			Delete: func(ctx context.Context, p *corev1.Pod) error {
				return client.Pods(p.Namespace).Delete(ctx, p.Name, metav1.DeleteOptions{})
			},
			Wake:       func(string) {},
			Background: func(task func(context.Context)) { tasks.Go(func() { task(t.Context()) }) },
			Log:        zap.NewNop(),
		})
		d.Observe("node-1", true, time.Now())
		d.Start("node-1")
		tasks.Wait()
		if got := requests.Load(); got != 4 {
			t.Errorf("got %d requests, want 4: one every 4 seconds until the time is up", got)
		}
	})
}
