package gceapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Instance is one Compute Engine instance.
type Instance struct {
	Name string
	// ID is the numeric ID, which is never reused.
	ID     uint64
	Status string
	// Started is when it was last started.
	Started time.Time
	// LocalSSD is set if a disk is local to the host.
	LocalSSD bool
	// Next is the status after the next read.
	Next string
	// Strict rejects a command for the current status.
	Strict bool
}

// Link returns an instance's selfLink.
func Link(name string) string {
	return "https://www.googleapis.com/compute/v1/projects/" + Project + "/zones/" + Zone + "/instances/" + name
}

// Put adds an instance, or replaces it.
func (s *Server) Put(i Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.find(i.Name); old != nil {
		*old = i
		return
	}
	s.instances = append(s.instances, &i)
}

// Get returns an instance's real state.
func (s *Server) Get(name string) Instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := s.find(name); i != nil {
		return *i
	}
	return Instance{}
}

// find accepts a name or a numeric ID, as the API does.
func (s *Server) find(name string) *Instance {
	if n := slices.IndexFunc(s.instances, func(i *Instance) bool { return i.Name == name || strconv.FormatUint(i.ID, 10) == name }); n >= 0 {
		return s.instances[n]
	}
	return nil
}

// observe returns the instance's resource, and advances to Next.
func (i *Instance) observe() map[string]any {
	disks := []map[string]string{{"type": "PERSISTENT"}}
	if i.LocalSSD {
		disks = append(disks, map[string]string{"type": "SCRATCH"})
	}
	out := map[string]any{
		"id": strconv.FormatUint(i.ID, 10), "name": i.Name, "selfLink": Link(i.Name), "status": i.Status, "disks": disks,
		"lastStartTimestamp": i.Started.Format("2006-01-02T15:04:05.000-07:00"),
		"scheduling":         map[string]any{"automaticRestart": true, "provisioningModel": "STANDARD"},
	}
	if i.Next != "" {
		i.Status = i.Next
		i.Next = ""
	}
	return out
}

func (s *Server) answer(w http.ResponseWriter, r *http.Request, call, name string, readOnly bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.find(name)
	switch {
	case call == "list":
		s.list(w, r)
	case i == nil:
		WriteError(w, http.StatusNotFound, "notFound", fmt.Sprintf("The resource 'projects/%s/zones/%s/instances/%s' was not found", Project, Zone, name))
	case call == "get":
		write(w, http.StatusOK, i.observe())
	case call == "testIamPermissions":
		s.permissions(w, r, readOnly)
	case readOnly:
		WriteError(w, http.StatusForbidden, "forbidden", "Required 'compute.instances."+call+"' permission for the instance")
	default:
		i.change(w, r, call == "stop")
	}
}

var named = regexp.MustCompile(`^\(name = "([a-z0-9-]+)"\)( OR |$)`)

// list supports only filters of the form (name = "a") OR (name = "b").
func (s *Server) list(w http.ResponseWriter, r *http.Request) {
	var names []string
	for rest := r.URL.Query().Get("filter"); rest != ""; {
		m := named.FindStringSubmatch(rest)
		if m == nil {
			WriteError(w, http.StatusBadRequest, "invalid", "Invalid value for field 'filter': '"+rest+"'. Invalid list filter expression.")
			return
		}
		names = append(names, m[1])
		rest = rest[len(m[0]):]
	}
	first, _ := strconv.Atoi(r.URL.Query().Get("pageToken")) // no token means the first page
	var found []*Instance
	for _, i := range s.instances {
		if slices.Contains(names, i.Name) {
			found = append(found, i)
		}
	}
	out := map[string]any{}
	if end := first + s.perPage; end < len(found) {
		out["nextPageToken"] = strconv.Itoa(end)
		found = found[:end]
	}
	items := []map[string]any{}
	for _, i := range found[first:] {
		items = append(items, i.observe())
	}
	out["items"] = items
	write(w, http.StatusOK, out)
}

// permissions returns those of the requested permissions that the account has.
func (*Server) permissions(w http.ResponseWriter, r *http.Request, readOnly bool) {
	var asked struct {
		Permissions []string `json:"permissions"`
	}
	if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
		WriteError(w, http.StatusBadRequest, "parseError", "Parse Error")
		return
	}
	out := map[string]any{}
	if !readOnly {
		out["permissions"] = asked.Permissions
	}
	write(w, http.StatusOK, out)
}

// change stops or starts the instance.
func (i *Instance) change(w http.ResponseWriter, r *http.Request, stop bool) {
	through := "PROVISIONING"
	to := "RUNNING"
	if stop {
		through = "STOPPING"
		to = "TERMINATED"
	}
	switch {
	case stop && i.LocalSSD && r.URL.Query().Get("discardLocalSsd") == "":
		WriteError(w, http.StatusBadRequest, "invalid", "The instance has local SSDs, and discardLocalSsd is not set.")
		return
	case i.Status == to && i.Strict:
		WriteError(w, http.StatusBadRequest, "resourceNotReady", "The instance is not in a state from which it can be changed.")
		return
	case i.Status != to:
		i.Status = through
		i.Next = to
		if !stop {
			i.Started = time.Now()
		}
	}
	write(w, http.StatusOK, map[string]string{"kind": "compute#operation", "name": "operation-1", "status": "RUNNING"})
}
