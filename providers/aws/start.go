package aws

import (
	"context"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// startWatchTimeout bounds how long start watches for an abort. startPollInterval is its first
// pause.
const (
	startWatchTimeout = 10 * time.Second
	startPollInterval = 500 * time.Millisecond
)

// failedStart is the state reason of an aborted start. If KMS denies the key of an encrypted
// volume, EC2 accepts StartInstances and then aborts
// (https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/troubleshooting-launch.html).
const failedStart = "Client.InternalError"

// start starts a stopped instance, and briefly watches whether EC2 aborts the start.
func (a *api) start(ctx context.Context, acc access, id string) error {
	c, err := a.client(ctx, acc, new(time.Time))
	if err != nil {
		return err
	}
	if _, err := c.StartInstances(ctx, &ec2.StartInstancesInput{InstanceIds: []string{id}}, noRetry); err != nil {
		return a.failed(ctx, "StartInstances", err, acc)
	}
	ctx, cancel := context.WithTimeout(ctx, startWatchTimeout)
	defer cancel()
	begun := false // until then, the reason may be that of an earlier start
	for wait := startPollInterval; ; wait *= 2 {
		select {
		case <-ctx.Done():
			return nil // it was accepted
		case <-time.After(wait):
		}
		found, err := a.describe(ctx, acc, []string{id})
		if err != nil {
			return nil //nolint:nilerr // accepted; readings show the result
		}
		switch i := found[id]; {
		case i.power == fencing.PoweringOn:
			begun = true
		case begun && i.reason == failedStart:
			return providers.Refusedf(fencing.Forbidden, "EC2 aborted the start of %s (%s). Usually the account cannot use the KMS key of an encrypted volume: "+
				"add kms:CreateGrant for that key to the role's policy; see docs/providers/aws.md", id, i.reason)
		case i.power == fencing.On:
			return nil
		}
	}
}

// launchTimes remembers each instance's latest launch time. EC2's responses can arrive out of order
// (https://docs.aws.amazon.com/ec2/latest/devguide/eventual-consistency.html), and then report a
// running instance as stopped.
type launchTimes struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// markStale records the launch time, and sets the power to Unknown if the response predates the
// latest launch. Termination is final.
func (t *launchTimes) markStale(i instance) instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil {
		t.last = map[string]time.Time{}
	}
	if i.state == string(types.InstanceStateNameTerminated) {
		delete(t.last, i.id)
		return i
	}
	if i.launched.IsZero() {
		return i
	}
	if last := t.last[i.id]; i.launched.Before(last) {
		i.power = fencing.Unknown
		i.outdated = last
		return i
	}
	t.last[i.id] = i.launched
	return i
}
