package memory

import (
	"sync"

	"github.com/nodefence/nodefence/fencing"
)

// Watched remembers each source's newest reading for the power watch.
//
// Deprecated: PathRecords holds the same facts, and the controller uses only those.
type Watched struct {
	mu     sync.Mutex
	byNode map[string]map[string]fencing.Watched // by provider
}

func newWatched() *Watched { return &Watched{byNode: map[string]map[string]fencing.Watched{}} }

// Show adds the previous readings to the sources.
func (b *Watched) Show(node string, sources []fencing.Source) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range sources {
		sources[i].Watched = b.byNode[node][sources[i].Provider]
	}
}

// Note records the sources' readings.
func (b *Watched) Note(node string, sources []fencing.Source) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range sources {
		if s.Reading == nil {
			continue
		}
		if b.byNode[node] == nil {
			b.byNode[node] = map[string]fencing.Watched{}
		}
		b.byNode[node][s.Provider] = s.Watched.After(s.Reading) //nolint:staticcheck // both are deprecated
	}
}

// Forget drops a deleted node.
func (b *Watched) Forget(node string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.byNode, node)
}

// Line is the former name of WaitList.
//
// Deprecated: use WaitList.
type Line = WaitList

// Statements is the former name of PathRecords.
//
// Deprecated: use PathRecords.
type Statements = PathRecords

// Statement is the former name of PathState.
//
// Deprecated: use PathState.
type Statement = PathState

// Standing is the former name of NeighbourState.
//
// Deprecated: use NeighbourState.
type Standing = NeighbourState
