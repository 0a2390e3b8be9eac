// Package health tracks whether the leader can do its work, and keeps the result on the leader's Lease (S14).
package health

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const (
	// reportAfter is how long a task must keep failing before it is reported. It outlasts the restart of an API server, and
	// client-go's longest back-off.
	reportAfter = time.Minute
	// flappingAfter replaces reportAfter for a watch that keeps recovering, as it does while API servers restart one by one.
	flappingAfter = 10 * time.Minute
	// stepAsideAfter leaves time to deliver that report.
	stepAsideAfter = reportAfter + 20*time.Second
	// ForgetAfter is how long a failure counts unless it recurs. Every failed task is retried sooner.
	ForgetAfter = 35 * time.Second
)

// Failures records which of the leader's tasks are failing. The zero value is ready to use.
type Failures struct {
	mu     sync.Mutex
	byTask map[string]failure
	// stored is when a case was last stored.
	stored time.Time
}

// failure is a series of failed attempts.
type failure struct {
	first, last time.Time
	// unbroken is when the task last began to fail. It is zero while a watch works again.
	unbroken time.Time
	err      error
	// watch is set if the task is a watch.
	watch bool
	// write is set if the task is to store a case.
	write bool
}

// Note records the result of an attempt. task completes the sentence "nodefence cannot".
func (f *Failures) Note(task string, err error, now time.Time) {
	f.note(task, failure{first: now, last: now, err: err})
}

// NoteWrite records the result of an attempt to store a node's case.
func (f *Failures) NoteWrite(node string, err error, now time.Time) {
	f.note("store the case of node "+node, failure{first: now, last: now, err: err, write: true})
}

// NoteWatches records which watches are down, by task. The others work now, but their recent failures still count.
func (f *Failures) NoteWatches(down map[string]error, now time.Time) {
	for task, err := range down {
		f.note(task, failure{first: now, last: now, err: err, watch: true})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for task, x := range f.byTask {
		if x.watch && down[task] == nil {
			x.unbroken = time.Time{}
			f.byTask[task] = x
		}
	}
}

// lasted returns how long the task has failed, on the scale of reportAfter.
func (f failure) lasted() time.Duration {
	lasted := f.last.Sub(f.first) - (flappingAfter - reportAfter)
	if !f.unbroken.IsZero() {
		lasted = max(lasted, f.last.Sub(f.unbroken))
	}
	return lasted
}

func (f *Failures) note(task string, attempt failure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if attempt.err == nil {
		delete(f.byTask, task)
		if attempt.write {
			f.stored = attempt.last
		}
		return
	}
	before, ok := f.byTask[task]
	if ok {
		attempt.first = before.first
	}
	attempt.unbroken = before.unbroken
	if attempt.unbroken.IsZero() {
		attempt.unbroken = attempt.last
	}
	if f.byTask == nil {
		f.byTask = map[string]failure{}
	}
	f.byTask[task] = attempt
}

// Diagnosis summarises the current failures.
type Diagnosis struct {
	// Failing is set if any task is failing, however briefly.
	Failing bool
	// Problem describes the failures that have lasted, or is empty.
	Problem string
	// StepAside is set if they may be due to this replica's connection, so that another replica could do better.
	StepAside bool
}

// Diagnose forgets the failures that have not recurred, and summarises the others. Call it every few seconds.
func (f *Failures) Diagnose(now time.Time) Diagnosis {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.byTask, func(_ string, x failure) bool { return now.Sub(x.last) > ForgetAfter })
	d := Diagnosis{Failing: len(f.byTask) > 0}
	lasting, denied := 0, false
	for _, task := range slices.Sorted(maps.Keys(f.byTask)) {
		x := f.byTask[task]
		lasted := x.lasted()
		if lasted < reportAfter {
			continue
		}
		lasting++
		if lasting == 1 || !denied && Denied(x.err) { // A missing permission may explain the other failures.
			d.Problem = fmt.Sprintf("cannot %s: %v", task, x.err)
		}
		denied = denied || Denied(x.err)
		oneObject := x.write && f.stored.After(x.first)
		d.StepAside = d.StepAside || lasted >= stepAsideAfter && !Rejected(x.err) && !oneObject
	}
	if lasting > 1 {
		d.Problem += fmt.Sprintf(" (one of %d failing tasks)", lasting)
	}
	d.StepAside = d.StepAside && !denied
	return d
}

// Denied reports whether err is about the permissions, which all replicas share.
func Denied(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) }

// Rejected reports whether a working API server has refused a request, which proves that nothing was written.
func Rejected(err error) bool {
	return Denied(err) || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) || apierrors.IsInvalid(err) ||
		apierrors.IsBadRequest(err) || apierrors.IsRequestEntityTooLargeError(err) || apierrors.IsTooManyRequests(err)
}
