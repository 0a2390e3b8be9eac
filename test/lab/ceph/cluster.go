package ceph

import (
	"context"
	"crypto/rand"
	_ "embed" // for client.py
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// osdCount is above one because OSDs learn of a blocklist entry at different times.
	osdCount = 6
	// timeout bounds each command and each wait.
	timeout = 2 * time.Minute

	configFile = "ceph.conf"
	clientFile = "client.py"
)

var errStopped = errors.New("the Ceph cluster has stopped")

//go:embed client.py
var clientScript []byte

// configuration is formatted with the FSID, the address, the directory and the local monitor's address.
const configuration = `[global]
fsid = %[1]s
ms_bind_msgr1 = false
ms_async_op_threads = 1
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
keyring = /dev/null
run_dir = %[3]s
crash_dir = %[3]s
admin_socket =
log_file =
mon_cluster_log_file = /dev/null
osd_pool_default_size = 1
osd_pool_default_pg_autoscale_mode = off
osd_crush_chooseleaf_type = 0

[mon]
mon_data = %[3]s/mon-$id
mon_data_avail_crit = 0
paxos_propose_interval = 0.1

[mon.a]
mon_addr = v2:%[4]s:3300

[mon.b]
mon_addr = v2:%[2]s:3300

[mon.c]
mon_addr = v2:%[2]s:3301

[osd]
public_addr = %[2]s
cluster_addr = %[2]s
osd_data = %[3]s/osd$id
osd_objectstore = memstore
osd_op_queue = wpq
osd_op_num_shards = 1
osd_class_update_on_start = false

[mds]
# The thread of this socket also serves "ceph tell".
admin_socket = %[3]s/mds.asok
public_addr = %[2]s

[client]
# A write returns only after an OSD has committed it.
rbd_cache = false
`

// Programs are the paths of the programs that a cluster needs, in addition to unshare and nsenter
// from util-linux.
type Programs struct {
	Monitor string // ceph-mon, from the Debian package ceph-mon
	OSD     string // ceph-osd, from ceph-osd
	Python  string // a Python that can import rbd, from python3-rbd
	IP      string // ip, from iproute2
}

// Cluster is a running Ceph cluster.
type Cluster struct {
	programs Programs
	fsid     string
	dir      string
	network  *process
	nodes    atomic.Int32

	// alive ends when a daemon exits or Stop is called, with the reason as its cause.
	alive context.Context
	fail  context.CancelCauseFunc

	mu        sync.Mutex
	processes []*process
}

// Start starts a cluster and waits until it can store an image. If it fails, it cleans up.
func Start(ctx context.Context, programs Programs) (*Cluster, error) {
	if programs.Monitor == "" || programs.OSD == "" || programs.Python == "" || programs.IP == "" {
		return nil, fmt.Errorf("start Ceph: a program is missing from %+v", programs)
	}
	dir, err := os.MkdirTemp("", "nf-ceph-")
	if err != nil {
		return nil, err
	}
	c := &Cluster{programs: programs, fsid: newUUID(), dir: dir}
	c.alive, c.fail = context.WithCancelCause(context.Background())
	for _, step := range []func(context.Context) error{c.prepare, c.startMonitors, c.startOSDs} {
		if err := step(ctx); err != nil {
			c.Stop()
			return nil, fmt.Errorf("start Ceph: %w", err)
		}
	}
	return c, nil
}

// FSID returns the cluster's unique ID.
func (c *Cluster) FSID() string { return c.fsid }

// Stop kills all daemons and writers, and removes the cluster's directory. It is idempotent.
func (c *Cluster) Stop() {
	c.fail(errStopped)
	c.mu.Lock()
	processes := c.processes
	c.mu.Unlock()
	for _, p := range processes {
		p.kill()
	}
	_ = os.RemoveAll(c.dir) // A leftover temporary directory is harmless.
}

func (c *Cluster) prepare(ctx context.Context) error {
	err := errors.Join(
		os.WriteFile(filepath.Join(c.dir, configFile), fmt.Appendf(nil, configuration, c.fsid, clusterAddress, c.dir, localMonitor), 0o600),
		os.WriteFile(filepath.Join(c.dir, clientFile), clientScript, 0o600))
	if err != nil {
		return err
	}
	if c.network, err = c.newNetwork(ctx, nil); err != nil {
		return err
	}
	return c.ip(ctx, c.network, "link set lo up", "address add "+clusterAddress.String()+" dev lo", "address add "+localMonitor.String()+" dev lo")
}

func (c *Cluster) startMonitors(ctx context.Context) error {
	for _, id := range []string{"a", "b", "c"} {
		if err := c.createDaemon(ctx, c.programs.Monitor, id); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) startOSDs(ctx context.Context) error {
	uuids := make([]string, osdCount)
	for id := range uuids {
		uuids[id] = newUUID()
	}
	if _, err := c.client(ctx, "register-osds", uuids...); err != nil {
		return err
	}
	for id, uuid := range uuids {
		if err := os.Mkdir(filepath.Join(c.dir, fmt.Sprint("osd", id)), 0o700); err != nil {
			return err
		}
		if err := c.createDaemon(ctx, c.programs.OSD, strconv.Itoa(id), "--osd-uuid", uuid); err != nil {
			return err
		}
	}
	_, err := c.client(ctx, "create-pool")
	return err
}

// createDaemon creates a daemon's store and starts the daemon.
func (c *Cluster) createDaemon(ctx context.Context, program, id string, mkfsArgs ...string) error {
	name := filepath.Base(program) + " " + id
	if _, err := c.run(ctx, c.network, name+" --mkfs", append([]string{program, "--id", id, "--no-mon-config", "--mkfs"}, mkfsArgs...)...); err != nil {
		return err
	}
	return c.startDaemon(program, id)
}

// startDaemon starts a daemon whose exit fails the cluster.
func (c *Cluster) startDaemon(program, id string) error {
	argv, err := inside(c.network, []string{program, "--id", id, "--no-mon-config", "--foreground"})
	if err != nil {
		return err
	}
	p, err := c.start(filepath.Base(program)+" "+id, func(string) {}, argv)
	if err != nil {
		return err
	}
	go func() {
		<-p.done
		c.fail(p.failure())
	}()
	return nil
}

// start starts a process that runs until Stop.
func (c *Cluster) start(name string, onLine func(string), argv []string) (*process, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := context.Cause(c.alive); err != nil {
		return nil, err
	}
	p, err := spawn(context.Background(), c.dir, name, onLine, argv)
	if err != nil {
		return nil, err
	}
	c.processes = append(c.processes, p)
	return p, nil
}

// bound returns a context that also ends after timeout, or when a daemon exits.
func (c *Cluster) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancelWithCause := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.alive, func() { cancelWithCause(context.Cause(c.alive)) })
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, func() {
		stop()
		cancel()
		cancelWithCause(nil)
	}
}

// run runs a command in a namespace and returns its standard output.
func (c *Cluster) run(ctx context.Context, network *process, name string, argv ...string) (string, error) {
	argv, err := inside(network, argv)
	if err != nil {
		return "", err
	}
	ctx, cancel := c.bound(ctx)
	defer cancel()
	var out strings.Builder
	p, err := spawn(ctx, c.dir, name, func(line string) { out.WriteString(line) }, argv)
	if err == nil {
		if <-p.done; p.err == nil {
			return out.String(), nil
		}
		err = p.failure()
	}
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s: %w", name, context.Cause(ctx))
	}
	return "", err
}

// clientCommand returns the command line of a subcommand of client.py.
func (c *Cluster) clientCommand(subcommand string, args ...string) []string {
	return append([]string{c.programs.Python, "-I", clientFile, subcommand}, args...)
}

// client runs a subcommand of client.py at the cluster's address, which no node shares.
func (c *Cluster) client(ctx context.Context, subcommand string, args ...string) (string, error) {
	return c.run(ctx, c.network, "Ceph client "+subcommand, c.clientCommand(subcommand, args...)...)
}

// query is like client, but decodes the output as JSON.
func query[T any](ctx context.Context, c *Cluster, subcommand string, args ...string) (result T, err error) {
	out, err := c.client(ctx, subcommand, args...)
	if err != nil {
		return result, err
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		return result, fmt.Errorf("decode the output of %s: %w", subcommand, err)
	}
	return result, nil
}

func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // It never fails.
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
