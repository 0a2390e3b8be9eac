package ceph

import (
	"context"
	_ "embed" // for mount.py
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
)

//go:embed mount.py
var mountScript string

// FileSystem is a cluster's CephFS. Its sessions outlast any test, so only a fence frees what a client holds.
type FileSystem struct {
	cluster  *Cluster
	programs FileSystemPrograms
}

// FileSystemPrograms are the paths of the additional programs that a file system needs.
type FileSystemPrograms struct {
	MetadataServer string // ceph-mds, from the Debian package ceph-mds
	CLI            string // ceph, from ceph-common
	Python         string // a Python that can import cephfs, from python3-cephfs
}

// CreateFileSystem starts a metadata server, and waits until it serves an empty file system. A cluster has at most one.
func (c *Cluster) CreateFileSystem(ctx context.Context, programs FileSystemPrograms) (*FileSystem, error) {
	if err := c.startDaemon(programs.MetadataServer, "a"); err != nil {
		return nil, err
	}
	if _, err := c.client(ctx, "create-file-system"); err != nil {
		return nil, err
	}
	return &FileSystem{cluster: c, programs: programs}, nil
}

// Evict evicts a node's clients with the commands that ceph-csi v3.17.0 runs before it blocklists the node's range
// (AddClientEviction in internal/csi-addons/networkfence/fencing.go).
func (f *FileSystem) Evict(ctx context.Context, node *Node) (evicted int, err error) {
	out, err := f.tell(ctx, "client", "ls")
	if err != nil {
		return 0, err
	}
	var clients []struct {
		Instance string `json:"inst"` // such as "client.4305 203.0.113.2:0/422650892"
	}
	if err := json.Unmarshal([]byte(out), &clients); err != nil {
		return 0, fmt.Errorf("decode the list of CephFS clients: %w", err)
	}
	for _, client := range clients {
		name, address, _ := strings.Cut(client.Instance, " ")
		if !strings.HasPrefix(address, node.Address.String()+":") {
			continue
		}
		if _, err := f.tell(ctx, "client", "evict", "id="+strings.TrimPrefix(name, "client.")); err != nil {
			return 0, err
		}
		evicted++
	}
	return evicted, nil
}

// WaitForBlocklist waits until the metadata server has the monitors' current OSD map, which contains the blocklist.
func (f *FileSystem) WaitForBlocklist(ctx context.Context) error {
	ctx, cancel := f.cluster.bound(ctx)
	defer cancel()
	current, err := query[int](ctx, f.cluster, "osd-epoch")
	if err != nil {
		return err
	}
	var status struct {
		Epoch int `json:"osdmap_epoch"`
	}
	for status.Epoch < current {
		out, err := f.tell(ctx, "status")
		if err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			return fmt.Errorf("decode the status of the metadata server: %w", err)
		}
	}
	return nil
}

func (f *FileSystem) tell(ctx context.Context, command ...string) (string, error) {
	argv := append([]string{f.programs.CLI, "tell", "mds.0"}, command...)
	return f.cluster.run(ctx, f.cluster.network, strings.Join(argv, " "), argv...)
}

// Mount is a process that has mounted the file system with libcephfs. It is not safe for concurrent use.
type Mount struct {
	cluster *Cluster
	process *process
	replies chan string
}

// Mount mounts the file system on a node. If Ceph refuses, the error wraps a syscall.Errno.
func (f *FileSystem) Mount(ctx context.Context, node *Node) (*Mount, error) {
	argv, err := inside(node.network, []string{f.programs.Python, "-I", "-c", mountScript})
	if err != nil {
		return nil, err
	}
	m := &Mount{cluster: f.cluster, replies: make(chan string, 1)}
	m.process, err = f.cluster.start("CephFS client at "+node.Address.String(), func(line string) { m.replies <- line }, argv)
	if err != nil {
		return nil, err
	}
	if _, err := m.Do(ctx, "mount"); err != nil {
		m.Kill()
		return nil, err
	}
	return m, nil
}

// Do runs one of the OPERATIONS of mount.py, such as "rename a b", and returns its result. If Ceph refuses, the error wraps a
// syscall.Errno.
func (m *Mount) Do(ctx context.Context, operation string) (string, error) {
	ctx, cancel := m.cluster.bound(ctx)
	defer cancel()
	var reply struct {
		Result string        `json:"result"`
		Errno  syscall.Errno `json:"errno"`
	}
	_, err := fmt.Fprintln(m.process.stdin, operation)
	if err == nil {
		select {
		case line := <-m.replies:
			err = json.Unmarshal([]byte(line), &reply)
		case <-m.process.done:
			err = m.process.failure()
		case <-ctx.Done():
			m.Kill() // A late reply would be mistaken for the next operation's.
			err = context.Cause(ctx)
		}
	}
	if reply.Errno != 0 {
		return "", fmt.Errorf("%s: %s: %w", m.process.name, operation, reply.Errno)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %s: no reply: %w", m.process.name, operation, err)
	}
	return reply.Result, nil
}

// Freeze stops the client, as a hang of its node would. It keeps its locks and its buffered writes.
func (m *Mount) Freeze() error { return m.process.cmd.Process.Signal(syscall.SIGSTOP) }

// Resume lets a frozen client continue.
func (m *Mount) Resume() error { return m.process.cmd.Process.Signal(syscall.SIGCONT) }

// Kill ends the client without unmounting, as a reset of its node would. It is idempotent.
func (m *Mount) Kill() { m.process.kill() }
