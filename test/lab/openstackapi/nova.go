package openstackapi

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Server is one Nova server.
type Server struct {
	ID string
	// VM is OS-EXT-STS:vm_state, Task is OS-EXT-STS:task_state or empty, and Power is
	// OS-EXT-STS:power_state.
	VM, Task string
	Power    int
	// Host is the state of nova-compute on its host; UP when empty.
	Host string
	// CellDown is set if the database of the server's cell is unreachable. Before microversion 2.69, lists then omit the
	// server, and requests for it fail.
	CellDown bool
	// OtherProject servers are in no list, and only administrators can request them.
	OtherProject bool
	// Locked servers can be stopped by administrators only.
	Locked bool
	// Evacuated is when the server was evacuated from an unreachable host.
	Evacuated time.Time
	// Next is the state after the next read.
	Next *Server
	// ModifyResource modifies the server's resource before it is sent, to simulate a degraded cloud.
	ModifyResource func(map[string]any)

	// stopQueued is set while a stop is waiting for a host that is down.
	stopQueued bool
}

// statuses maps vm_state to status
// (https://docs.openstack.org/api-guide/compute/server_concepts.html).
var statuses = map[string]string{
	"active": "ACTIVE", "building": "BUILD", "stopped": "SHUTOFF", "paused": "PAUSED", "suspended": "SUSPENDED",
	"rescued": "RESCUE", "resized": "VERIFY_RESIZE", "error": "ERROR", "deleted": "DELETED", "soft-delete": "SOFT_DELETED",
	"shelved": "SHELVED", "shelved_offloaded": "SHELVED_OFFLOADED",
}

// Put adds a server, or replaces it.
func (c *Cloud) Put(s Server) {
	c.locked(func() {
		if c.servers[s.ID] == nil {
			c.order = append(c.order, s.ID)
		}
		c.servers[s.ID] = &s
	})
}

// Get returns a server's real state.
func (c *Cloud) Get(id string) (s Server) {
	c.locked(func() {
		if found := c.servers[id]; found != nil {
			s = *found
		}
	})
	return s
}

// nova executes a Compute API call.
func (c *Cloud) nova(r *http.Request, call Call) (int, any, *fault) {
	who, ok := c.tokens[r.Header.Get("X-Auth-Token")]
	switch s := c.servers[call.ID]; {
	case !ok || time.Now().After(who.ends):
		return 0, nil, &fault{http.StatusUnauthorized, "error", "The request you have made requires authentication."}
	case !slices.Contains(c.regions, call.Region) || call.Name == "":
		return 0, nil, &fault{http.StatusNotFound, "itemNotFound", "The resource could not be found."}
	case who.of.OnlyMember && r.Method == http.MethodGet:
		return 0, nil, &fault{http.StatusForbidden, "forbidden", "Policy doesn't allow os_compute_api:servers:show to be performed."}
	case call.Name == "list":
		return c.list(r.URL.Query(), who.of)
	case s == nil, s.OtherProject && !who.of.Admin:
		return 0, nil, &fault{http.StatusNotFound, "itemNotFound", "Instance " + call.ID + " could not be found."}
	case s.CellDown:
		return 0, nil, &fault{http.StatusInternalServerError, "computeFault", "Unexpected API Error."}
	case call.Name == "actions":
		return http.StatusOK, map[string]any{"instanceActions": s.actions()}, nil
	case call.Name == "show":
		return http.StatusOK, map[string]any{"server": s.observe(who.of)}, nil
	default:
		return c.act(s, call.Name, who.of)
	}
}

// list returns one page of all servers.
func (c *Cloud) list(query url.Values, who Credential) (int, any, *fault) {
	limit, err := strconv.Atoi(query.Get("limit"))
	if err != nil || limit > c.perPage {
		limit = c.perPage
	}
	order := slices.DeleteFunc(slices.Clone(c.order), func(id string) bool { return c.servers[id].CellDown || c.servers[id].OtherProject })
	from := 0
	if marker := query.Get("marker"); marker != "" {
		from = slices.Index(order, marker) + 1
		if from == 0 {
			return 0, nil, &fault{http.StatusBadRequest, "badRequest", "marker [" + marker + "] not found"}
		}
	}
	to := min(from+limit, len(order))
	servers := []any{}
	for _, id := range order[from:to] {
		servers = append(servers, c.servers[id].observe(who))
	}
	out := map[string]any{"servers": servers}
	if to-from == limit {
		// Behind a load balancer that ends TLS, the link has another scheme.
		out["servers_links"] = []any{map[string]string{"rel": "next", "href": "http://127.0.0.1:1/next"}}
	}
	return http.StatusOK, out, nil
}

// actions returns the server's history, newest first.
func (s *Server) actions() []map[string]any {
	action := func(name string, at time.Time) map[string]any {
		return map[string]any{"action": name, "instance_uuid": s.ID, "request_id": "req-" + name, "start_time": at.UTC().Format("2006-01-02T15:04:05.000000"), "message": nil}
	}
	all := []map[string]any{action("create", time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))}
	if !s.Evacuated.IsZero() {
		all = append([]map[string]any{action("stop", s.Evacuated.Add(time.Second)), action("evacuate", s.Evacuated)}, all...)
	}
	return all
}

// act stops or starts the server.
func (c *Cloud) act(s *Server, name string, who Credential) (int, any, *fault) {
	refuse := func(why, is string) (int, any, *fault) {
		return 0, nil, &fault{http.StatusConflict, "conflictingRequest", fmt.Sprintf("Cannot '%s' instance %s while it is in %s %s", name[3:], s.ID, why, is)}
	}
	from := map[string][]string{"os-stop": {"active", "error"}, "os-start": {"stopped"}}[name]
	switch {
	case from == nil:
		return 0, nil, &fault{http.StatusBadRequest, "badRequest", "There is no such action: " + name}
	case who.ReadOnly:
		return 0, nil, &fault{http.StatusForbidden, "forbidden", "Policy doesn't allow os_compute_api:servers:" + name[3:] + " to be performed."}
	case s.Locked && !who.Admin:
		return 0, nil, &fault{http.StatusConflict, "conflictingRequest", "Instance " + s.ID + " is locked"}
	case s.VM == "shelved_offloaded", s.Task == "scheduling": // It has no host (check_instance_host in nova/compute/api.py).
		return 0, nil, &fault{http.StatusConflict, "conflictingRequest", "Instance " + s.ID + " is not ready"}
	case !slices.Contains(from, s.VM):
		return refuse("vm_state", s.VM)
	case s.Task != "":
		return refuse("task_state", s.Task)
	}
	next := *s
	if name == "os-stop" {
		s.Task = "powering-off"
		s.stopQueued = s.Host == "DOWN"
		next.VM = "stopped"
		next.Power = 4
	} else {
		s.Task = "powering-on"
		next.VM = "active"
		next.Power = 1
	}
	s.Next = &next
	return http.StatusAccepted, nil, nil
}

// observe returns the server's resource, and advances to Next unless the host is unreachable.
func (s *Server) observe(who Credential) map[string]any {
	out := map[string]any{
		"id": s.ID, "name": "node-" + s.ID[:8], "status": statuses[s.VM], "locked": s.Locked,
		"OS-EXT-STS:vm_state": s.VM, "OS-EXT-STS:power_state": s.Power, "OS-EXT-STS:task_state": nil,
		"OS-SRV-USG:launched_at": "2026-01-02T03:04:05.000000", "hostId": "cafe", "image": "", "config_drive": "",
	}
	if s.Task != "" {
		out["OS-EXT-STS:task_state"] = s.Task
	}
	host := s.Host
	if host == "" {
		host = "UP"
	}
	if who.Admin {
		out["host_status"] = host
	}
	if s.ModifyResource != nil {
		s.ModifyResource(out)
	}
	if s.Next != nil && (host == "UP" || strings.HasPrefix(s.Task, "rebuild")) { // The new host executes an evacuation.
		*s = *s.Next
	}
	return out
}
