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

// watchStart bounds how long a start is watched for a refusal, and lookAgain is the first pause.
const (
	startWatchTimeout = 10 * time.Second
	startPollInterval = 500 * time.Millisecond
)

// failedStart is the reason of an instance that EC2 has begun to start and has given up. That is how
// KMS refuses the key of an encrypted volume: StartInstances itself is accepted
// (https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/troubleshooting-launch.html).
const failedStart = "Client.InternalError"

// start starts a stopped instance, and listens for a while whether EC2 gives up.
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
	begun := false // before that, EC2 may tell of an earlier start
	for wait := startPollInterval; ; wait *= 2 {
		select {
		case <-ctx.Done():
			return nil // it was accepted
		case <-time.After(wait):
		}
		found, err := a.describe(ctx, acc, []string{id})
		if err != nil {
			return nil //nolint:nilerr // it was accepted, and readings tell the rest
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

// starts remembers the last start that EC2 has told of each instance. Its answers may be older than
// earlier ones (https://docs.aws.amazon.com/ec2/latest/devguide/eventual-consistency.html), and then
// one that runs is called stopped.
type launchTimes struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// see notes when an instance was started last, or finds that the answer is from before that. That one
// is terminated is never taken back.
func (s *launchTimes) markStale(i instance) instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]time.Time{}
	}
	if i.state == string(types.InstanceStateNameTerminated) {
		delete(s.last, i.id)
		return i
	}
	if i.launched.IsZero() {
		return i
	}
	if last := s.last[i.id]; i.launched.Before(last) {
		i.power = fencing.Unknown
		i.outdated = last
		return i
	}
	s.last[i.id] = i.launched
	return i
}
