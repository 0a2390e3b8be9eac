package requests

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// TestLongPause checks that a pause's reason is truncated. An annotation can have 256 KiB, which is too much to store
// in a case.
func TestLongPause(t *testing.T) {
	long := strings.Repeat("é", 100_000)
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{kube.PausedAnnotation: "Ada: " + long, kube.PausedUntilAnnotation: long}}}
	p := annotatedPause(n, time.Unix(1000, 0), func(t time.Time) time.Time { return t })
	if !strings.Contains(p.why, "Ada: é") || len(p.why) > 1500 || !strings.Contains(p.why, "é…; ") {
		t.Errorf("got %d bytes, want the reason truncated to at most 1500: %.100s", len(p.why), p.why)
	}
}
