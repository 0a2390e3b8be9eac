package memory

import (
	"cmp"
	"strings"
	"sync"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Machines holds what is known of the machines of all nodes, by node (S3). What
// is learned counts from here, also while it cannot be stored.
type Machines struct {
	mu     sync.Mutex
	byNode map[string]*machineEntry
	// holders counts the nodes by each identifier that their machines have told.
	holders map[string]int
}

// machinePage is what is known of one node's machine.
type machineEntry struct {
	status v1alpha1.FencingMachineStatus
	// stored is the object as the API server has it, or nil.
	stored *v1alpha1.FencingMachine
}

// NewMachines gives a book without anything in it.
func NewMachines() *Machines {
	return &Machines{byNode: map[string]*machineEntry{}, holders: map[string]int{}}
}

// Get gives what is known of a node's machine, and the object that says so.
func (b *Machines) Get(node string) (v1alpha1.FencingMachineStatus, *v1alpha1.FencingMachine) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p := b.byNode[node]; p != nil {
		return p.status, p.stored
	}
	return v1alpha1.FencingMachineStatus{}, nil
}

// Knows tells whether anything is known of a node's machine.
func (b *Machines) Knows(node string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.byNode[node] != nil
}

// Doubted tells whether the node's machine could not be fenced when it was last looked at, by
// whoever led then.
func (b *Machines) Doubted(node string) bool {
	known, _ := b.Get(node)
	return apimeta.IsStatusConditionFalse(known.Conditions, Fenceable)
}

// Learned gives what the machine of that very Node has told, at whatever address: a
// kubelet may write its own Node's annotations and system UUID, and could name another
// node's machine in both. An identifier that another node's machine has told as well
// counts for neither: the blades of one chassis may all give the chassis's serial number.
func (b *Machines) Learned(node, uid, provider string) fencing.Identity {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.byNode[node]
	if p == nil || p.status.NodeUID != uid {
		return fencing.Identity{}
	}
	known := p.status.Provider(provider)
	alone := func(key, value string) string {
		if b.holders[key] > 1 {
			return ""
		}
		return value
	}
	return fencing.Identity{
		UUID:       alone(uuidKey(known.UUID), known.UUID),
		Serial:     alone(serialKey(known.Serial), known.Serial),
		InstanceID: alone(instanceKey(known.InstanceID), known.InstanceID),
	}
}

// StoredAs returns the provider's name under which the source's path is stored, which differs after a rename.
func (b *Machines) StoredAs(node string, s fencing.Source) string {
	known, _ := b.Get(node)
	return cmp.Or(known.ForSource(s).Provider, s.Provider)
}

// Strangers gives the systems at the machine's address that were other machines (fencing.Access).
func (b *Machines) Strangers(node, uid, provider, address string) string {
	known, _ := b.Get(node)
	if p := known.Provider(provider); known.NodeUID == uid && p.Address == address {
		return strings.Join(p.Strangers, " ")
	}
	return ""
}

func uuidKey(s string) string     { return "uuid " + fencing.UUIDKey(s) }
func serialKey(s string) string   { return "serial " + strings.ToLower(strings.TrimSpace(s)) }
func instanceKey(s string) string { return "instance " + s }

// Put replaces what is known of a node's machine.
func (b *Machines) Put(node string, status v1alpha1.FencingMachineStatus, stored *v1alpha1.FencingMachine) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.write(node, status, stored)
}

// Add takes in an object of which the book knows nothing yet.
func (b *Machines) Add(o *v1alpha1.FencingMachine) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byNode[o.Name] == nil {
		b.write(o.Name, o.Status, o)
	}
}

// Forget drops what is known of a node's machine when the object with that UID was
// deleted, and tells whether it did.
func (b *Machines) Forget(node, uid string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.byNode[node]
	if p == nil || p.stored == nil || string(p.stored.UID) != uid {
		return false
	}
	b.drop(node)
	return true
}

func (b *Machines) write(node string, status v1alpha1.FencingMachineStatus, stored *v1alpha1.FencingMachine) {
	b.drop(node)
	for key := range identifierKeys(status) {
		b.holders[key]++
	}
	b.byNode[node] = &machineEntry{status: status, stored: stored}
}

func (b *Machines) drop(node string) {
	p := b.byNode[node]
	if p == nil {
		return
	}
	delete(b.byNode, node)
	for key := range identifierKeys(p.status) {
		b.holders[key]--
		if b.holders[key] == 0 {
			delete(b.holders, key)
		}
	}
}

// told gives the keys of all that a machine has told, by whichever provider.
func identifierKeys(s v1alpha1.FencingMachineStatus) map[string]bool {
	keys := map[string]bool{}
	for _, p := range s.Providers {
		for _, key := range []string{uuidKey(p.UUID), serialKey(p.Serial), instanceKey(p.InstanceID)} {
			keys[key] = true
		}
	}
	return keys
}

// Fenceable is the condition of a FencingMachine that tells whether it could be
// fenced if its node failed now.
const Fenceable = "Fenceable"
