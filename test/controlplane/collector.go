package controlplane

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CollectorPeriod is the pause between two passes of the pod garbage collector (k8s.io/kubernetes, gcCheckPeriod in pkg/controller/podgc).
const CollectorPeriod = 20 * time.Second

// CollectorProbe is the name of the pod that ProbeCollector creates.
const CollectorProbe = "collector-probe"

// Collection is the pod garbage collector's decision to delete a pod by name. Its rate limit may delay the request by many seconds.
type Collection struct {
	At  time.Time
	Pod string
}

var collectionLine = regexp.MustCompile(`(?m)^I(\d{4} [\d:.]+) .*"PodGC is force deleting Pod".* pod="[^/"]+/([^"]+)"`)

// Collections returns the pod garbage collector's decisions so far, from the log of kube-controller-manager.
func (c *Cluster) Collections() (all []Collection, err error) {
	log, err := os.ReadFile(filepath.Join(c.Dir, "kube-controller-manager.log"))
	if err != nil {
		return nil, err
	}
	for _, m := range collectionLine.FindAllStringSubmatch(string(log), -1) {
		at, err := time.ParseInLocation("2006 0102 15:04:05", time.Now().Format("2006 ")+m[1], time.Local) // The log omits the year.
		if err != nil {
			return nil, fmt.Errorf("read the log of kube-controller-manager: %w", err)
		}
		all = append(all, Collection{At: at, Pod: m[2]})
	}
	return all, nil
}

// ProbeCollector makes each pass of the pod garbage collector appear in Collections. It leaves a terminating pod without a node,
// which the collector tries to delete in every pass, and which a finalizer keeps.
func (c *Cluster) ProbeCollector(ctx context.Context) error {
	pods := c.Admin.CoreV1().Pods(metav1.NamespaceDefault)
	_, err := pods.Create(ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: CollectorProbe, Finalizers: []string{"example.com/keep"}},
		Spec:       corev1.PodSpec{SchedulerName: "nobody", Containers: []corev1.Container{{Name: "main", Image: "lab/app:1"}}},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	return pods.Delete(ctx, CollectorProbe, metav1.DeleteOptions{})
}

// NextCollectorPass waits until the next pass of the pod garbage collector is at least notice away, and returns its earliest time.
// Call ProbeCollector first.
func (c *Cluster) NextCollectorPass(ctx context.Context, notice time.Duration) (next time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, 4*CollectorPeriod)
	defer cancel()
	err = poll(ctx, "the pod garbage collector", func(context.Context) error {
		seen, err := c.Collections()
		if err != nil {
			return err
		}
		if len(seen) < 2 { // The first pass takes longer, because it also marks the probe as failed.
			return errors.New("it has logged fewer than two passes")
		}
		next = seen[len(seen)-1].At.Add(CollectorPeriod)
		if time.Until(next) < notice {
			return errors.New("its next pass is too close")
		}
		return nil
	})
	return next, err
}
