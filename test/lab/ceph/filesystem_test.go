//go:build integration

package ceph_test

import (
	"errors"
	"path"
	"syscall"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/ceph"
	"github.com/nodefence/nodefence/test/peers"
)

// fenceDuration is the duration of ceph-csi's entry for a NetworkFence.
const fenceDuration = 157784760 * time.Second

// changes alter the data and the metadata of a takeover's directory. Each leaves a trace of its own.
var changes = []string{
	"write ledger bad", "write log bad", "write created bad", "truncate log 1", "chmod ledger 600", "mkdir made", "rename log renamed", "unlink spare",
}

const (
	beforeChanges = "ledger -rw-r--r-- new, log -rw-r--r-- old, spare -rw-r--r-- old"
	afterChanges  = "created -rw-r--r-- bad, ledger -rw------- bad, made drwxr-xr-x, renamed -rw-r--r-- b"
)

// takeover is a directory that two nodes have mounted. The old node has all of its files open, and has locked one.
type takeover struct {
	t                *testing.T
	cluster          *ceph.Cluster
	fs               *ceph.FileSystem
	oldNode, newNode *ceph.Node
	old, successor   *ceph.Mount
}

func newTakeover(t *testing.T, c *ceph.Cluster, fs *ceph.FileSystem) *takeover {
	t.Helper()
	k := &takeover{t: t, cluster: c, fs: fs}
	var err error
	k.oldNode, err = c.AddNode(t.Context())
	must(t, err)
	k.newNode, err = c.AddNode(t.Context())
	must(t, err)
	k.old = k.mount(k.oldNode)
	k.successor = k.mount(k.newNode)
	k.do(k.old, "write ledger old", "write log old", "write spare old", "lock spare")
	if _, err := k.successor.Do(t.Context(), "try-lock spare"); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Fatalf("locking the old client's file returned %v, want EWOULDBLOCK", err)
	}
	return k
}

// mount returns a new client whose working directory is the test's own.
func (k *takeover) mount(node *ceph.Node) *ceph.Mount {
	k.t.Helper()
	m, err := k.fs.Mount(k.t.Context(), node)
	must(k.t, err)
	dir := path.Base(k.t.Name())
	if k.old == nil {
		k.do(m, "mkdir "+dir)
	}
	k.do(m, "cd "+dir)
	return m // It runs until the cluster stops, because a killed client's capabilities would block later tests.
}

func (k *takeover) do(m *ceph.Mount, operations ...string) {
	k.t.Helper()
	for _, operation := range operations {
		_, err := m.Do(k.t.Context(), operation)
		must(k.t, err)
	}
}

func (k *takeover) blocklist() {
	k.t.Helper()
	must(k.t, k.cluster.AddToBlocklist(k.t.Context(), k.oldNode.CIDR(), fenceDuration))
}

// fence does what ceph-csi's CephFS driver does for a NetworkFence. It does not wait for the OSDs.
func (k *takeover) fence() {
	k.t.Helper()
	evicted, err := k.fs.Evict(k.t.Context(), k.oldNode)
	must(k.t, err)
	if evicted != 1 {
		k.t.Errorf("the fence evicted %d clients, want 1", evicted)
	}
	k.blocklist()
}

// wantStored reads the directory through a new client, which has cached nothing.
func (k *takeover) wantStored(want string) {
	k.t.Helper()
	got, err := k.mount(k.newNode).Do(k.t.Context(), "show")
	must(k.t, err)
	if got != want {
		k.t.Errorf("the directory holds %q, want %q", got, want)
	}
}

func (k *takeover) wantRefused(what string, err error) {
	k.t.Helper()
	// The error is EPERM if the metadata server rejects a session before the client has seen the blocklist.
	if !errors.Is(err, syscall.ESHUTDOWN) && !errors.Is(err, syscall.EPERM) {
		k.t.Errorf("%s on the fenced node returned %v, want ESHUTDOWN or EPERM", what, err)
	}
}

func TestFileSystem(t *testing.T) {
	additional := ceph.FileSystemPrograms{
		MetadataServer: peers.Require(t, "ceph-mds"),
		CLI:            peers.Require(t, "ceph"),
		Python:         peers.RequirePython(t, "cephfs"),
	}
	c, err := ceph.Start(t.Context(), programs(t))
	must(t, err)
	t.Cleanup(c.Stop)
	fs, err := c.CreateFileSystem(t.Context(), additional)
	must(t, err)

	t.Run("without a fence the old client changes everything", func(t *testing.T) {
		k := newTakeover(t, c, fs)
		k.do(k.successor, "write ledger new")
		k.wantStored(beforeChanges)
		k.do(k.old, changes...)
		k.wantStored(afterChanges)
	})

	for _, tc := range []struct {
		name   string
		frozen bool
		fence  func(*takeover)
	}{
		{"a running client is fenced", false, (*takeover).fence},
		{"a frozen client is fenced", true, (*takeover).fence},
		// ceph-csi evicts only the clients of the default file system. The node's fence for RBD may also take effect first.
		{"the blocklist fences a client that was not evicted", true, (*takeover).blocklist},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, k := t.Context(), newTakeover(t, c, fs)
			k.do(k.old, "buffer ledger bad")
			if tc.frozen {
				must(t, k.old.Freeze())
			}
			tc.fence(k)
			k.do(k.successor, "write ledger new", "lock spare")

			must(t, k.old.Resume())
			for _, change := range changes {
				_, err := k.old.Do(ctx, change)
				k.wantRefused(change, err)
			}
			must(t, fs.WaitForBlocklist(ctx))
			_, err := fs.Mount(ctx, k.oldNode)
			k.wantRefused("a new mount", err)
			k.wantStored(beforeChanges)

			// The node reboots. Like ceph-csi, the test removes only the range, and not the evicted client's own entry.
			k.old.Kill()
			must(t, c.RemoveFromBlocklist(ctx, k.oldNode.CIDR()))
			must(t, fs.WaitForBlocklist(ctx))
			k.do(k.mount(k.oldNode), changes...)
			k.wantStored(afterChanges)
		})
	}
}
