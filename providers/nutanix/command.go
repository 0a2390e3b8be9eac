package nutanix

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/google/uuid"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/throttle"
)

// taskWatchTimeout is how long a command's task is watched for a failure.
const taskWatchTimeout = 3 * time.Second

// PowerOff forces the machine off without a graceful shutdown.
func (d *driver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power off", "power-off", fencing.Off)
}

// PowerOn starts the machine.
func (d *driver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.command(ctx, m, "power on", "power-on", fencing.On)
}

func (d *driver) command(ctx context.Context, m providers.Machine, op, action string, to fencing.PowerState) error {
	return d.adapter.Command(ctx, m, op, func(ctx context.Context) error {
		acc, w, err := locate(m)
		if err != nil {
			return err
		}
		t, err := d.newClient(acc)
		if err != nil {
			return err
		}
		defer t.http.Close()
		return throttle.Switch(ctx, m, func(ctx context.Context) (providers.Target, error) {
			found, err := t.lookup(ctx, []selector{w}, false)
			s := found[w]
			if err := cmp.Or(err, s.err); err != nil {
				return providers.Target{}, err
			}
			identity, err := t.identify(ctx, s.vm, m.Expected)
			s.ruledOut = d.ruleOutHosts(s)
			power, against := s.power()
			if power == fencing.Suspended && to == fencing.On {
				against = providers.Problemf(fencing.Failed, "%s is paused, and would resume with its previous memory: power it off first", s.Name)
			}
			return providers.Target{
				Name: s.Name, Identity: identity, Proof: providers.ByProviderID, Against: against, Done: power == to,
				Repeat: to == fencing.Off, // the record may be stale, and a shorter proof window follows
				Send:   func(ctx context.Context) error { return t.send(ctx, s.vm, action) },
			}, err
		})
	})
}

// send sends a command. The API requires the machine's ETag, which lists omit, and a request ID for
// deduplication.
func (api *client) send(ctx context.Context, v vm, action string) error {
	now, err := api.vm(ctx, vmsPath, v.ID)
	switch {
	case err != nil:
		p := providers.ProblemOf(err)
		p.Refused = true
		return p
	case now.etag == "":
		return providers.Refusedf(fencing.Malformed, "nothing was sent: Prism Central returned no ETag for %s; check whether a proxy is in between", v.Name)
	}
	path := vmsPath + "/" + url.PathEscape(v.ID) + "/$actions/" + action
	begun, err := call[reference](ctx, api, action, http.MethodPost, path, map[string]string{"If-Match": now.etag, "NTNX-Request-Id": uuid.NewString()})
	switch {
	case err != nil:
		return err
	case begun.Data.ID == "":
		return malformed(action)
	}
	return api.watch(ctx, begun.Data)
}

// watch briefly polls the task, because only the task reports that the cluster rejected a command.
func (api *client) watch(ctx context.Context, begun reference) error {
	ctx, cancel := context.WithTimeout(ctx, taskWatchTimeout)
	defer cancel()
	for wait := 100 * time.Millisecond; ; wait *= 2 {
		select {
		case <-ctx.Done():
			return nil // accepted; readings show the result
		case <-time.After(wait):
		}
		a, err := get[task](ctx, api, "read the task", tasksPath+"/"+url.PathEscape(begun.ID))
		if err != nil {
			return nil //nolint:nilerr // accepted; readings show the result
		}
		switch a.Data.Status {
		case "SUCCEEDED":
			return nil
		case "FAILED", "CANCELED":
			return providers.Problemf(fencing.Failed, "the task is %s: %s", a.Data.Status, providers.Sanitize(api.redact(cmp.Or(a.Data.Errors.String(), a.Data.Legacy))))
		}
	}
}
