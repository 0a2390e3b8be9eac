package agent

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// armedLabel lets operators select the Leases of armed agents.
const armedLabel = "nodefence.io/armed"

// renew writes the Lease until ctx ends.
func (a *Agent) renew(ctx context.Context) {
	var stored *lease
	failures := 0
	for {
		next := time.After(a.Interval)
		var err error
		stored, err = a.renewOnce(ctx, stored)
		if err != nil && !errors.Is(err, errConflict) {
			a.API.route.next()
		}
		switch {
		case err == nil && failures > 1:
			a.Log.Info("Lease renewals have resumed")
		case err != nil && failures == 0:
			next = time.After(0) // usually a test request has changed the Lease, or one API server of several has failed
		case err != nil && failures%12 == 1:
			a.Log.Warn("cannot renew the Lease", "error", err)
		}
		failures++
		if err == nil {
			failures = 0
		}
		select {
		case <-ctx.Done():
			return
		case <-a.renewTrigger:
		case <-next:
		}
	}
}

func (a *Agent) renewNow() {
	select {
	case a.renewTrigger <- struct{}{}:
	default:
	}
}

// renewOnce replaces the stored Lease and returns the new one. If stored is nil, it reads the Lease
// first.
func (a *Agent) renewOnce(ctx context.Context, stored *lease) (*lease, error) {
	method, path := http.MethodPut, leases+"/"+a.Node
	if stored == nil {
		stored = &lease{}
		switch err := a.call(ctx, http.MethodGet, path, nil, stored); {
		case errors.Is(err, errNotFound):
			method, path = http.MethodPost, leases
			stored.Metadata.OwnerReferences = a.owners(ctx)
		case err != nil:
			return nil, err
		case stored.Metadata.ResourceVersion == "":
			return nil, errNoLease
		}
	}
	sent := a.Machine.Uptime()
	next, armed, err := a.nextLease(&stored.Metadata)
	if err != nil {
		return nil, err
	}
	var answer lease
	if err := a.call(ctx, method, path, next, &answer); err != nil {
		return nil, err
	}
	m := answer.Metadata
	if m.ResourceVersion == "" || m.ResourceVersion == stored.Metadata.ResourceVersion || m.Annotations[protocol.StatementKey] != next.Metadata.Annotations[protocol.StatementKey] {
		return nil, errNoLease
	}
	a.locked(func() {
		a.permit.Answered(armed, sent)
		a.renewedAt = sent
	})
	return &answer, nil
}

// owners returns the owner references of a new Lease, so that it is deleted with its Node. They are set only at creation:
// with OwnerReferencesPermissionEnforcement, as on OpenShift, changing them takes the permission to delete. If the Node
// cannot be read, the Lease gets no owner, because an agent must be able to disarm regardless.
func (a *Agent) owners(ctx context.Context) []map[string]any {
	node, err := a.readNode(ctx)
	if err != nil || node.UID == "" {
		return nil
	}
	return []map[string]any{{"apiVersion": "v1", "kind": "Node", "name": a.Node, "uid": node.UID}}
}

var errNoLease = errors.New("the response is not the Lease that the agent wrote; a proxy or a webhook is interfering")

// nextLease builds a Lease that can replace only the stored one. It moves any test request from the
// Lease to a.testRequest.
func (a *Agent) nextLease(stored *metadata) (next *lease, armed bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var request protocol.TestRequest
	if json.Unmarshal([]byte(stored.Annotations[protocol.TestRequestKey]), &request) == nil {
		a.testRequest = request
	}
	before, _ := protocol.Parse(stored.Annotations[protocol.StatementKey]) // an invalid statement restarts the sequence
	peers := a.permit.Peers(a.peers)
	s := a.statement(peers)
	s.Sequence = before.Sequence + 1
	// A create has no precondition, and could arrive after the watchdog was stopped.
	s.Armed = a.whyDisarmed == "" && stored.ResourceVersion != ""
	a.permit.Sending(s.Armed, peers)

	text, err := json.Marshal(s)
	next = &lease{Metadata: metadata{
		Name: a.Node, UID: stored.UID, ResourceVersion: stored.ResourceVersion, OwnerReferences: stored.OwnerReferences,
		Labels: map[string]string{armedLabel: strconv.FormatBool(s.Armed)}, Annotations: map[string]string{protocol.StatementKey: string(text)},
	}}
	maps.Insert(next.Metadata.Labels, lots(a.Node))
	next.Spec.HolderIdentity = a.Node
	next.Spec.RenewTime = time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
	return next, s.Armed, err
}

// statement returns the current statement. a.mu must be held while it is in use.
func (a *Agent) statement(peers []protocol.Peer) *protocol.Statement {
	f := &a.facts
	s := &protocol.Statement{
		Version: protocol.Version, BootID: f.BootID, SystemUUID: f.SystemUUID, Self: a.self, Domain: a.node.Labels[a.DomainLabel], Ledger: a.ledger,
		Why: a.whyDisarmed, Limit: protocol.Seconds(a.permit.Limit.Seconds()), Device: f.Device, Timeout: protocol.Seconds(f.Timeout.Seconds()),
		Virtual: f.Virtual, Settings: f.Settings, Test: a.test, Unsuited: a.whyUnsuited() != "", Caution: a.caution,
	}
	for _, p := range peers {
		s.Peers = append(s.Peers, protocol.Peer{Node: p.Node, Key: p.Key})
	}
	return s
}
