package openstack

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// An evacuation moves a server to a new host while Nova cannot reach the old one. Nova then reports
// only the new host, where the server may be stopped while the old copy is still writing. Nova
// relies on the operator to power off the old host
// (https://docs.openstack.org/api-ref/compute/#evacuate-server-evacuate-action). A server that was
// evacuated since its Node was last healthy is therefore neither proved off nor stopped.

// action is an entry in a server's history
// (https://docs.openstack.org/api-ref/compute/#list-actions-for-server).
type action struct {
	Name  string `json:"action"`
	Start string `json:"start_time"`
}

// zonelessTime is Nova's time format, in UTC.
const zonelessTime = "2006-01-02T15:04:05.999999"

// evacuationMargin is how long after an evacuation a healthy Node proves that the server runs on
// the new host. Kubernetes notices a failure up to a minute late, and clocks differ.
const evacuationMargin = 5 * time.Minute

// lastHealthy records when each server's Node was last healthy.
type lastHealthy struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (h *lastHealthy) note(id string, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.at == nil {
		h.at = map[string]time.Time{}
	}
	h.at[id] = at
}

func (h *lastHealthy) last(id string) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at[id]
}

// recentEvacuation finds an evacuation from which the Node is not known to have recovered.
func recentEvacuation(actions []action, healthyAt time.Time) (start string, found bool) {
	for _, a := range actions {
		if a.Name != "evacuate" {
			continue
		}
		at, err := time.Parse(zonelessTime, a.Start)
		if err != nil || healthyAt.Before(at.Add(evacuationMargin)) {
			return a.Start, true
		}
	}
	return "", false
}

// checkEvacuation returns an error if the server may still be running on a previous host.
func checkEvacuation(actions []action, healthyAt time.Time) error {
	if start, found := recentEvacuation(actions, healthyAt); found {
		return providers.Problemf(fencing.Failed, "the server was evacuated (%s) and may still be running on its previous host. Only if you have verified "+
			"that this host is off, run nodefence confirm-off or start the server", start)
	}
	return nil
}

// checkStop returns an error if a stop would undo the cloud's recovery, and no proof could follow.
func checkStop(actions []action, healthyAt time.Time) error {
	if start, found := recentEvacuation(actions, healthyAt); found {
		return providers.Problemf(fencing.Failed, "the server was evacuated (%s) and may be booting. A stop would prove nothing about its previous host. "+
			"If the node does not return, check the server's console", start)
	}
	return nil
}

// actions returns a server's history.
func (a *api) actions(ctx context.Context, acc access, id string) ([]action, error) {
	const op = "GET os-instance-actions"
	var out struct {
		Actions *[]action `json:"instanceActions"`
	}
	_, err := a.read(ctx, acc, op, func(c *gophercloud.ServiceClient) error {
		resp, err := c.Get(ctx, c.ServiceURL("servers", id, "os-instance-actions"), &out, &gophercloud.RequestOpts{OkCodes: []int{http.StatusOK}})
		if err == nil {
			err = resp.Body.Close()
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case out.Actions == nil:
		return nil, providers.Problemf(fencing.Malformed, "%s: the response has no list of actions, so it did not come from Nova", op)
	}
	return *out.Actions, nil
}

// checkActionsAccess returns an error if the account may not read the server's history. The server
// could then never be proved off, which must be reported in advance (S14).
func (a *api) checkActionsAccess(ctx context.Context, acc access, id string) error {
	_, err := a.actions(ctx, acc, id)
	var p *providers.Problem
	if errors.As(err, &p) && (p.Kind == fencing.Unauthorized || p.Kind == fencing.Forbidden) {
		return p
	}
	return nil
}
