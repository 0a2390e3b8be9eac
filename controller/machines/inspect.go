package machines

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// The periodic check of a watched machine takes no reading of its own. It extends the power watch's next one. A separate
// reading would never get its turn at a slow BMC, and would cost a call of its own at a provider that batches.

// maxWatchWait is how long the check waits for a power watch that is slow or backing off.
const maxWatchWait = 35 * time.Second

type pathOf struct{ node, provider string }

// inspection is the result of an extended reading.
type inspection struct {
	reading fencing.Reading
	access  fencing.Access
	// settings are those with which the reading was taken. It may have waited for its turn since before a change.
	settings readingSettings
}

// readingSettings identifies the settings on which an extended reading depends.
type readingSettings struct {
	path, revision, credentials string
	powerOff                    bool
}

func settingsOf(p fencing.Policy, path fleet.ManagementPath) readingSettings {
	settings := readingSettings{path: path.Path, powerOff: path.NeedsPowerOff(p)}
	if path.Revision != nil {
		settings.revision, settings.credentials = path.Revision()
	}
	return settings
}

// Inspect returns the next reading by the power watch or an idle case, with the account's access. ok is false if a case needs the
// machine, the path changes, the reading has other settings or ctx ends first.
func (pr *Prober) Inspect(ctx context.Context, n *corev1.Node, path fleet.ManagementPath) (_ fencing.Reading, _ fencing.Access, ok bool) {
	key, result := pathOf{n.Name, path.Provider}, make(chan inspection, 1)
	pr.inspections.Store(key, result)
	defer pr.inspections.CompareAndDelete(key, result)
	for {
		select {
		case <-ctx.Done():
			return fencing.Reading{}, fencing.Access{}, false
		case found := <-result:
			assignment, ok := pr.unchanged(n, path)
			return found.reading, found.access, ok && found.settings == settingsOf(assignment.Policy, path)
		case <-time.After(maxWatchWait):
		}
		assignment, ok := pr.unchanged(n, path)
		if !ok {
			return fencing.Reading{}, fencing.Access{}, false
		}
		pr.startReading(n.Name, assignment, path.Provider)
	}
}

// unchanged returns the node's assignment if it has no busy case, and w still leads to its machine (S3).
func (pr *Prober) unchanged(before *corev1.Node, path fleet.ManagementPath) (fleet.Assignment, bool) {
	n, there := pr.Kube.Node(before.Name)
	if pr.Memory.Cases.Busy(before.Name) || !there || n.UID != before.UID {
		return fleet.Assignment{}, false
	}
	assignment := pr.Assign(n, fencing.Case{})
	current, _ := assignment.Path(path.Provider)
	return assignment, current.Usable() && current.Path == path.Path
}

// inspector returns the channel on which Inspect is waiting for the path's next reading, or nil. Inspect never extends a busy case's
// reading, because that takes longer.
func (pr *Prober) inspector(path pathOf) chan inspection {
	if result, waiting := pr.inspections.Load(path); waiting && !pr.Memory.Cases.Busy(path.node) {
		return result.(chan inspection)
	}
	return nil
}

// readOrInspect takes a reading. If there is an inspector, it extends the reading and returns outcome.deliver.
func (pr *Prober) readOrInspect(ctx context.Context, node string, p fencing.Policy, path fleet.ManagementPath, inspector chan inspection) (_ fencing.Reading, deliver func()) {
	ctx = providers.OnBatch(ctx, func() { pr.batching.Store(path.Provider, true) })
	if inspector == nil {
		return pr.askAndTest(ctx, node, path), nil
	}
	found := inspection{settings: settingsOf(p, path)}
	found.reading = pr.TakeReading(ctx, path, func(ctx context.Context, m providers.Machine) (r fencing.Reading) {
		r, found.access = providers.Inspect(ctx, path.Driver, m, path.NeedsPowerOff(p))
		return r
	})
	return found.reading, func() {
		if pr.inspections.CompareAndDelete(pathOf{node, path.Provider}, inspector) {
			inspector <- found
		}
	}
}
