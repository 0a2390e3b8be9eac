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

// An evacuation gives a server a new host while Nova cannot reach the old one. From then on Nova
// tells of the new one only, where the server may be stopped from the beginning, while its old
// self may go on writing. Nova leaves it to people to have powered off the old host before
// (https://docs.openstack.org/api-ref/compute/#evacuate-server-evacuate-action). So a server that
// was evacuated since its Node was last well is not proved off.

// action is one thing that was done to a server
// (https://docs.openstack.org/api-ref/compute/#list-actions-for-server).
type action struct {
	Name  string `json:"action"`
	Start string `json:"start_time"`
}

// actionTime is how Nova writes times, which are those of UTC.
const actionTime = "2006-01-02T15:04:05.999999"

// settled is how long after an evacuation a Node must have been well to be that of the new host:
// Kubernetes calls one well that fell silent within the minute, and clocks differ.
const evacuationMargin = 5 * time.Minute

// wells knows when the Node of each server was last well.
type lastHealthy struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (w *lastHealthy) note(id string, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.at == nil {
		w.at = map[string]time.Time{}
	}
	w.at[id] = at
}

func (w *lastHealthy) last(id string) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.at[id]
}

// leftBehind finds why a server that is called off may still run on the host that it had.
func checkEvacuation(actions []action, healthyAt time.Time) error {
	for _, a := range actions {
		if a.Name != "evacuate" {
			continue
		}
		at, err := time.Parse(actionTime, a.Start)
		if err != nil || healthyAt.Before(at.Add(evacuationMargin)) {
			return providers.Problemf(fencing.Failed, "the server was evacuated (%s) and may still be running on its previous host. Only if you have verified "+
				"that this host is off, run nodefence confirm-off or start the server", a.Start)
		}
	}
	return nil
}

// actions asks what was done to a server.
func (a *api) actions(ctx context.Context, acc access, id string) ([]action, error) {
	const op = "GET os-instance-actions"
	var out struct {
		Actions *[]action `json:"instanceActions"`
	}
	_, err := a.do(ctx, acc, op, func(c *gophercloud.ServiceClient) error {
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

// mayList tells whether the account may see what was done to a server: if not, it can never be
// proved off, and that must be known before it matters (S14).
func (a *api) checkActionsAccess(ctx context.Context, acc access, id string) error {
	_, err := a.actions(ctx, acc, id)
	var p *providers.Problem
	if errors.As(err, &p) && (p.Kind == fencing.Unauthorized || p.Kind == fencing.Forbidden) {
		return p
	}
	return nil
}
