package pveapi

import (
	"fmt"
	"net/url"
	"strconv"
	"time"
)

const (
	// lockTimeout is how long a task waits for another task's lock file (vm_stop in QemuServer.pm).
	lockTimeout = 10 * time.Second
	// killAfter is when a stop kills an unresponsive QEMU: 60 seconds for quit and 10 for SIGTERM (_do_vm_stop).
	killAfter = 70 * time.Second
	// haDelay is one round each of the cluster's and the node's resource manager (CRM.pm, LRM.pm).
	haDelay = 20 * time.Second
)

// task is a stop or start.
type task struct {
	vmid int
	stop bool
	// delegated is set if the task only passes the command to HA, so that it always succeeds.
	delegated bool
	due       time.Time
	// exit is empty until the command has been executed.
	exit string
}

func (s *Server) newTask(v VM, what string) *task {
	t := &task{vmid: v.ID, stop: what == "status/stop", delegated: v.HA != "", due: time.Now()}
	if t.delegated && s.realDelays {
		t.due = t.due.Add(haDelay)
	}
	if t.stop && v.Frozen {
		t.due = t.due.Add(killAfter)
	}
	return t
}

func (t *task) status() object {
	switch {
	case t.delegated:
		return object{"status": "stopped", "exitstatus": "OK"}
	case t.exit == "":
		return object{"status": "running"}
	}
	return object{"status": "stopped", "exitstatus": t.exit}
}

// advance executes the commands that are due. The caller holds mu.
func (s *Server) advance() {
	for _, t := range s.tasks {
		if t.exit == "" && !time.Now().Before(t.due) {
			t.exit = s.run(t)
		}
	}
}

// run executes a command, and returns its exit status, or "" while it waits for the lock file.
func (s *Server) run(t *task) string {
	v, exists := s.vms[t.vmid]
	blocked := v.Task != "" && v.Task != "vncproxy" // A console takes no lock.
	ha := "started"
	switch {
	case !exists:
		return missing(VM{ID: t.vmid})
	case blocked && time.Since(t.due) < lockTimeout:
		return ""
	case blocked:
		return fmt.Sprintf("can't lock file '/var/lock/qemu-server/lock-%d.conf' - got timeout", v.ID)
	case v.Lock != "":
		return "VM is locked (" + v.Lock + ")"
	case t.stop:
		v.Status = "stopped"
		v.QMP = ""
		v.Frozen = false
		ha = "stopped"
	case v.Status == "running":
		return fmt.Sprintf("VM %d already running", v.ID)
	default:
		v.Status = "running"
		v.QMP = "running"
	}
	if v.HA != "" {
		v.HA = ha
	}
	s.vms[v.ID] = v
	return "OK"
}

// activeTasks lists the running tasks of other users on a node. By default, the API lists only finished tasks (Tasks.pm).
func (s *Server) activeTasks(node string, query url.Values) []object {
	tasks := []object{}
	if query.Get("source") != "active" {
		return tasks
	}
	for _, v := range s.vms {
		id := strconv.Itoa(v.ID)
		selected := v.Node == node && (!query.Has("vmid") || query.Get("vmid") == id)
		if selected && v.Task != "" {
			tasks = append(tasks, object{"type": v.Task, "id": id, "node": node, "status": "RUNNING", "user": "root@pam"})
		}
	}
	return tasks
}
