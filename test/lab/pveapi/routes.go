package pveapi

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

type object map[string]any

// nodes are the members of the cluster.
var nodes = []string{"pve-1", "pve-2", "pve-3"}

// route returns the response's data, or an error status and message. The caller holds mu.
func (s *Server) route(t Token, r *http.Request, path string) (data any, status int, message string) {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case path == "/cluster/status":
		return s.members(), 0, ""
	case path == "/cluster/resources" && t.SeesNoGuests:
		return []object{}, 0, ""
	case path == "/cluster/resources":
		return s.resources(), 0, ""
	case path == "/access/permissions":
		at := r.URL.Query().Get("path")
		privileges := object{"VM.Audit": 1}
		if !t.ReadOnly {
			// The value says whether the privilege propagates, which a pool's does not (pve-access-control, RPCEnvironment.pm).
			privileges["VM.PowerMgmt"] = 0
		}
		return object{at: privileges}, 0, ""
	case len(parts) < 3 || parts[0] != "nodes":
		return nil, http.StatusNotImplemented, "Method '" + r.Method + " " + path + "' not implemented"
	case s.offline[parts[1]]:
		return nil, 595, "No route to host"
	case parts[2] == "tasks" && len(parts) == 3:
		return s.activeTasks(parts[1], r.URL.Query()), 0, ""
	case parts[2] == "tasks":
		n, err := strconv.Atoi(strings.TrimPrefix(parts[3], "UPID:"))
		if err != nil || n >= len(s.tasks) {
			return nil, http.StatusInternalServerError, "no such task"
		}
		return s.tasks[n].status(), 0, ""
	case parts[2] != "qemu" || len(parts) < 5:
		return nil, http.StatusNotImplemented, "Method '" + r.Method + " " + path + "' not implemented"
	}
	id, _ := strconv.Atoi(parts[3])
	v, ok := s.vms[id]
	if !ok || v.Node != parts[1] {
		return nil, http.StatusInternalServerError, missing(VM{ID: id, Node: parts[1]})
	}
	return s.handleVM(t, r.Method, v, strings.Join(parts[4:], "/"))
}

// handleVM handles a request for a single virtual machine.
func (s *Server) handleVM(t Token, method string, v VM, what string) (data any, status int, message string) {
	switch method + " " + what {
	case "GET config":
		config := object{"name": v.Name, "memory": "2048", "digest": "0"}
		if v.UUID != "" {
			config["smbios1"] = "uuid=" + v.UUID
		}
		if v.Template {
			config["template"] = 1
		}
		if v.SavedState != "" {
			config["vmstate"] = v.SavedState
		}
		return config, 0, ""
	case "GET status/current":
		state := object{"vmid": v.ID, "name": v.Name, "status": v.Status, "qmpstatus": v.QMP, "uptime": v.Uptime, "ha": object{"managed": 0}}
		if v.QMP == "" {
			state["qmpstatus"] = v.Status
		}
		if v.Lock != "" {
			state["lock"] = v.Lock
		}
		if v.HA != "" {
			state["ha"] = object{"managed": 1, "state": v.HA}
		}
		return state, 0, ""
	case "POST status/stop", "POST status/start":
		if t.ReadOnly {
			return nil, http.StatusForbidden, fmt.Sprintf("Permission check failed (/vms/%d, VM.PowerMgmt)", v.ID)
		}
		s.tasks = append(s.tasks, s.newTask(v, what))
		s.advance()
		return "UPID:" + strconv.Itoa(len(s.tasks)-1), 0, ""
	}
	return nil, http.StatusNotImplemented, "Method '" + method + " " + what + "' not implemented"
}

func (s *Server) members() []object {
	if s.standalone {
		return []object{{"type": "node", "id": "node/pve-1", "name": "pve-1", "nodeid": 0, "online": 1, "local": 1}}
	}
	quorate := 1
	if s.quorumLost {
		quorate = 0
	}
	all := []object{{"type": "cluster", "id": "cluster", "name": "lab", "nodes": len(nodes), "quorate": quorate, "version": 3}}
	for i, name := range nodes {
		online := 1
		if s.offline[name] {
			online = 0
		}
		all = append(all, object{"type": "node", "id": "node/" + name, "name": name, "nodeid": i + 1, "online": online})
	}
	return all
}
