package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// pause plans that the leader freezes in the middle of a reconcile. Another leader takes over. The first one resumes later
// with its clock unaware of the gap, and finishes the call that it was about to make.
type pause struct {
	// at is the point of the loop, and on the action that the decision must contain.
	at string
	on fencing.ActionKind
	// back is when the next leader takes over, and lasts when the paused one resumes.
	back, lasts time.Duration
}

const (
	// beforeStore is just before the case is written.
	beforeStore = "before-store"
	// beforePatch is after the final safety check, just before the Node is patched.
	beforePatch = "before-patch"
)

// cmdPause plans a pause at a point of the next decision that asks for an action.
func (w *World) cmdPause(a *args) {
	p := pause{at: a.word(), back: 30 * time.Second, lasts: 80 * time.Second}
	a.duration("back", &p.back)
	a.duration("for", &p.lasts)
	name := a.word()
	p.on = actionNamed(name)
	switch {
	case p.at != beforeStore && p.at != beforePatch:
		a.fail(fmt.Errorf("unknown point %q in the reconcile loop", p.at))
	case p.on == 0:
		a.fail(fmt.Errorf("there is no action %q", name))
	case p.at == beforePatch && p.on != fencing.ActionTaint && p.on != fencing.ActionCompleteTaint && p.on != fencing.ActionUntaint:
		a.fail(fmt.Errorf("the action %s is not a patch of the taint", name))
	default:
		w.ctl.pause = p
	}
}

// actionNamed returns the action with that name, or zero.
func actionNamed(name string) fencing.ActionKind {
	for k := fencing.ActionRead; k <= fencing.ActionCompleteTaint; k++ {
		if k.String() == name {
			return k
		}
	}
	return 0
}

// pauses freezes the leader if that is planned for this point, and reports whether it did. finish is the call that the leader
// makes when it resumes. The API server rejects it if version, which stands for the object's resource version, has changed.
func (w *World) pauses(point string, actions []fencing.Action, version func(*World) int, finish func(*World)) bool {
	p := w.ctl.pause
	if p.at != point || !slices.ContainsFunc(actions, func(a fencing.Action) bool { return a.Kind == p.on }) {
		return false
	}
	w.printf("pause   %s %s, for %s", point, p.on, p.lasts)
	w.crash(p.back)
	read := version(w)
	w.at(w.now.Add(p.lasts), "resume "+point, nil, func(w *World) {
		if version(w) != read {
			w.printf("resume  the deposed leader's write is rejected")
			return
		}
		w.printf("resume  the deposed leader's write is accepted")
		finish(w)
		w.reconcileSoon()
	})
	return true
}

// versions count the writes to the case and to the Node.
type versions struct {
	kase, node int
	// nodeRead is the Node at the last count.
	nodeRead nodeState
}

// nodeState is what changes a Node's resource version in a scenario.
type nodeState struct {
	exists, cordoned  bool
	uid, boot, paused string
	ready             fencing.ReadyStatus
	taint             fencing.TaintFacts
}

func (w *World) caseVersion() int { return w.versions.kase }

func (w *World) nodeVersion() int {
	n := &w.node
	if now := (nodeState{n.Exists, n.Cordoned, n.UID, n.BootID, n.Paused, n.Ready, n.Taint}); now != w.versions.nodeRead {
		w.versions.nodeRead = now
		w.versions.node++
	}
	return w.versions.node
}

// countWrites counts what the controller writes for a decision. It stores the case if the decision has news, and it changes
// the Node when it withdraws a taint, so that a patch in flight fails.
func (w *World) countWrites(old fencing.Case, d fencing.Decision) {
	w.nodeVersion()
	if len(d.Entries) > 0 || d.Case.State != old.State {
		w.versions.kase++
	}
	if old.State == fencing.Tainting && d.Case.State != fencing.Tainting {
		w.versions.node++
	}
}
