package simulation

import (
	"bytes"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// deletedIntents are the cases that an operator deleted while they intended a patch of their Node. A
// deletion cannot be atomic with the patch, so such a case still covers the attempt in progress (S9).
type deletedIntents struct {
	mu    sync.Mutex
	cases []deletedIntent
	// pausedUntil is when the last paused controller resumes. It cannot see a deletion before then.
	pausedUntil time.Time
}

type deletedIntent struct {
	*v1alpha1.FencingCase
	expires time.Time
}

// deleteCase deletes a case as an operator does.
func (w *world) deleteCase(fc *v1alpha1.FencingCase) {
	w.remove(v1alpha1.FencingCases, "", fc.Name)
	if !intendsPatch(fc) {
		return
	}
	d := &w.deletedIntents
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cases = append(d.cases, deletedIntent{fc, time.Now().Add(max(0, time.Until(d.pausedUntil)) + kube.PatchDeadline)})
}

// notePause records that a controller is paused until the given time.
func (d *deletedIntents) notePause(until time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if until.After(d.pausedUntil) {
		d.pausedUntil = until
	}
}

// covering returns the UID of the deleted case that still covers a patch, or "".
func (d *deletedIntents) covering(c call, removesTaint bool) types.UID {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, fc := range d.cases {
		intended := removesTaint && fc.Spec.NodeName == c.name
		if fc.Status.State == "Tainting" {
			intended = bytes.Contains(c.patch, []byte(`"`+fc.Name+`"`))
		}
		if intended && time.Now().Before(fc.expires) {
			return fc.UID
		}
	}
	return ""
}

// get returns the deleted case with this UID, or nil.
func (d *deletedIntents) get(uid types.UID) *v1alpha1.FencingCase {
	d.mu.Lock()
	defer d.mu.Unlock()
	if i := slices.IndexFunc(d.cases, func(fc deletedIntent) bool { return fc.UID == uid }); i >= 0 {
		return d.cases[i].FencingCase
	}
	return nil
}

// TestCaseIsDeletedDuringAnUntaint pauses the leader after it has stored the intent to remove the taint,
// and deletes the case meanwhile. The recovered node must end up without the taint.
func TestCaseIsDeletedDuringAnUntaint(t *testing.T) {
	for _, after := range []time.Duration{time.Second, 12 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				p := w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.await(2*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
				var once sync.Once
				w.intercept(func(c call) error {
					if storesState(c, "Untainting") {
						once.Do(func() { p.pauseSoon(pause{at: 1, lasts: 15 * time.Second}) })
					}
					return nil
				})
				w.boot("node-1")
				w.await(2*time.Minute, "paused", p.isFrozen)
				w.run(after)
				if w.state("node-1") != "Untainting" || !w.tainted("node-1") {
					t.Fatalf("the leader was not paused before the patch: %s", w.describe())
				}
				w.deleteCase(w.newestCase("node-1"))
				w.await(2*time.Minute, "untainted", func() bool { return !w.tainted("node-1") })
				if err := w.clean("node-1"); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
