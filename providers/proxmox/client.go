package proxmox

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

// maxBody bounds one response. The cluster's list has about 500 bytes per virtual machine.
const maxBody = 16 << 20

// access identifies an API endpoint and the credentials for it.
type access struct {
	host  string
	creds providers.Credentials
	pins  providers.Pins
}

// transport is a connection or a pool of them.
type transport interface {
	Do(context.Context, providers.Request) (providers.Response, error)
	Close()
}

// client sends the requests of one driver call.
type client struct {
	http   transport
	access access
	now    func() time.Time
	// retries is set if requests wait out a rate limit. Commands leave it nil, and start over instead (S5).
	retries *providers.RateLimiter
}

// newClient returns a client that uses the shared connections, or its own if shared is nil.
func (d *driver) newClient(who access, retries *providers.RateLimiter, shared *pools) (*client, error) {
	cfg, err := d.tls.Config(who.pins)
	if err != nil {
		return nil, providers.Problemf(fencing.Misconfigured, "tls: %v", err)
	}
	connect := func() *providers.HTTP { return providers.NewHTTP(cfg, maxBody, d.adapter.Now, d.dial) }
	api := &client{access: who, now: d.adapter.Now, retries: retries}
	if shared == nil {
		api.http = connect()
	} else {
		api.http = shared.join(who, connect)
	}
	return api, nil
}

func (api *client) close() { api.http.Close() }

// request is send, repeated after a rate limit if the client allows it.
func (api *client) request(ctx context.Context, method, path string, data any) (a providers.Response, err error) {
	if api.retries == nil {
		return api.send(ctx, method, path, data)
	}
	err = throttle.Do(ctx, api.retries, api.access.host, func() error {
		a, err = api.send(ctx, method, path, data)
		return err
	})
	return a, err
}

// send sends one request and decodes the response's data field into data.
func (api *client) send(ctx context.Context, method, path string, data any) (providers.Response, error) {
	r := providers.Request{Method: method, URL: "https://" + api.access.host + "/api2/json" + path, Header: http.Header{
		// https://pve.proxmox.com/wiki/Proxmox_VE_API#API_Tokens
		"Authorization": {"PVEAPIToken=" + api.access.creds.Username + "=" + api.access.creds.Password},
	}}
	what, _, _ := strings.Cut(path, "?")
	a, err := api.http.Do(ctx, r)
	if err != nil {
		if ctx.Err() != nil {
			return a, ctx.Err()
		}
		kind, message := providers.ExplainHTTP(err)
		return a, api.redact(providers.Problemf(kind, "%s: %s", what, message).CausedBy(err))
	}
	if a.Status != http.StatusOK {
		return a, api.redact(statusProblem(what, a, api.now()))
	}
	answer := struct {
		Data json.RawMessage `json:"data"`
	}{}
	if err := json.Unmarshal(a.Body, &answer); err != nil || len(answer.Data) == 0 || string(answer.Data) == "null" {
		return a, providers.Problemf(fencing.Malformed, "%s: the response is not a valid Proxmox VE response", what)
	}
	if err := json.Unmarshal(answer.Data, data); err != nil {
		return a, api.redact(providers.Problemf(fencing.Malformed, "%s: the response is not a valid Proxmox VE response: %v", what, err))
	}
	return a, nil
}

// redact removes the token's secret from the endpoint's message.
func (api *client) redact(p *providers.Problem) *providers.Problem {
	p.Text = providers.WithoutSecrets(p.Text, api.access.creds.Password)
	return p
}

// cluster lists the nodes and virtual machines.
func (api *client) cluster(ctx context.Context) (cluster, error) {
	var members []member
	if _, err := api.request(ctx, http.MethodGet, "/cluster/status", &members); err != nil {
		return cluster{}, err
	}
	var vms []vm
	if _, err := api.request(ctx, http.MethodGet, "/cluster/resources?type=vm", &vms); err != nil {
		return cluster{}, err
	}
	return parseCluster(members, vms)
}

func (v vm) path() string { return fmt.Sprintf("/nodes/%s/qemu/%d", url.PathEscape(v.Node), v.ID) }

// config returns the active configuration, ignoring pending changes.
func (api *client) config(ctx context.Context, v vm) (vmConfig, error) {
	k := vmConfig{readAt: api.now()}
	if _, err := api.request(ctx, http.MethodGet, v.path()+"/config?current=1", &k); err != nil {
		return vmConfig{}, err
	}
	return k, nil
}

// state queries the node that hosts the virtual machine. The status in the cluster's list is only
// the last broadcast, and outlives a dead node by minutes.
func (api *client) state(ctx context.Context, v vm) (state, error) {
	s := state{vm: v}
	a, err := api.request(ctx, http.MethodGet, v.path()+"/status/current", &s)
	s.askedAt, s.answeredAt, s.trustedUntil = a.AskedAt, a.AnsweredAt, a.TrustedUntil
	return s, err
}

func (api *client) powerOffAccess(ctx context.Context, v vm) fencing.Access {
	path := fmt.Sprintf("/vms/%d", v.ID)
	var all map[string]map[string]int
	if _, err := api.request(ctx, http.MethodGet, "/access/permissions?path="+url.QueryEscape(path), &all); err != nil {
		return fencing.Access{}
	}
	if _, may := all[path]["VM.PowerMgmt"]; may {
		return fencing.Access{PowerOff: fencing.Permitted, Account: "the token has VM.PowerMgmt on " + path}
	}
	return fencing.Access{PowerOff: fencing.Denied, Account: "the token lacks VM.PowerMgmt on " + path}
}

// powerTasks are the types of task that lock a machine without showing that in its status.
var powerTasks = []string{"qmreboot", "qmshutdown", "qmstart"}

// checkTasks returns an error if a stop would have to wait for another task. That stop would be accepted, and then fail after
// 10 seconds, or succeed just before a reboot starts the machine again.
func (api *client) checkTasks(ctx context.Context, v vm) error {
	ctx, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()
	var tasks []struct {
		Type string `json:"type"`
	}
	path := fmt.Sprintf("/nodes/%s/tasks?source=active&vmid=%d", url.PathEscape(v.Node), v.ID)
	if _, err := api.request(ctx, http.MethodGet, path, &tasks); err != nil {
		return nil //nolint:nilerr // an unreadable task list must not prevent fencing
	}
	for _, task := range tasks {
		if slices.Contains(powerTasks, task.Type) {
			return providers.Problemf(fencing.Busy, "the task %s is running for virtual machine %d, and would block a stop. If this persists, stop that task in Proxmox VE", task.Type, v.ID)
		}
	}
	return nil
}

// taskTimeout is how long a command's task is polled for a failure, and how long the task list may take.
const taskTimeout = 3 * time.Second

// command starts a task and polls it briefly, because only the task reports obstacles such as a
// lock that has just been taken.
func (api *client) command(ctx context.Context, v vm, verb string) error {
	var id string
	if _, err := api.request(ctx, http.MethodPost, v.path()+"/status/"+verb, &id); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()
	for wait := 100 * time.Millisecond; ; wait *= 2 {
		select {
		case <-ctx.Done():
			return nil // accepted; only readings can confirm the result
		case <-time.After(wait):
		}
		var task struct {
			Status string `json:"status"`
			Exit   string `json:"exitstatus"`
		}
		path := fmt.Sprintf("/nodes/%s/tasks/%s/status", url.PathEscape(v.Node), url.PathEscape(id))
		if _, err := api.request(ctx, http.MethodGet, path, &task); err != nil {
			return nil //nolint:nilerr // the command was accepted, and that is all that was asked
		}
		switch {
		case task.Status != "stopped":
		case task.Exit == "OK", strings.HasPrefix(task.Exit, "WARNINGS"):
			return nil
		default:
			p := api.redact(providers.Problemf(fencing.Failed, "the task failed: %s", providers.Sanitize(task.Exit)))
			p.Refused = true
			if strings.Contains(task.Exit, "is locked") || strings.Contains(task.Exit, "can't lock file") {
				p.Kind = fencing.Busy
			}
			return p
		}
	}
}
