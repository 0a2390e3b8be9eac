package standby

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/machines"
)

const (
	// claimWithin is how long the standbys have to claim a question.
	claimWithin = 5 * time.Second
	// pollEvery is how often the leader then looks for their answers.
	pollEvery = time.Second
)

// Asker lets the standbys check the machine of the leader's node. It keeps no answer, so a result is never older than its check, and
// one reading cannot confirm itself.
type Asker struct {
	Prober *machines.Prober
	// Leases is the client for Namespace.
	Leases    typedcoordinationv1.LeaseInterface
	Namespace string
}

// Ask returns the results that replace the leader's own, by provider. It asks only about the paths that work for the leader, or that
// the leader cannot reach. Any other result, such as a rejected password, would be the same on a standby.
func (a *Asker) Ask(ctx context.Context, n *corev1.Node, assigned fleet.Assignment, own map[string]Result) map[string]Result {
	q := question{ID: a.Prober.Clock.Now().UTC().Format(time.RFC3339Nano), Node: n.Name, Paths: map[string]askedPath{}}
	paths := slices.DeleteFunc(readablePaths(assigned), func(path fleet.ManagementPath) bool {
		result := own[path.Provider].Fenceability()
		return !result.Fenceable() && !result.Obstructed && !own[path.Provider].unreachable()
	})
	if len(paths) == 0 {
		return nil
	}
	for _, path := range paths {
		q.Paths[path.Provider] = askedPath{Settings: settingsOf(assigned.Policy, path), Reached: !own[path.Provider].unreachable()}
	}
	answers, err := a.exchange(ctx, q, assigned.Policy.ReadTimeout+answerMargin)
	if err != nil && ctx.Err() == nil {
		a.Prober.RetryLog.Warn("failed to ask the standbys to check the leader's machine; using the leader's own result", zap.Error(err))
	}
	maps.DeleteFunc(answers, func(node string, _ answer) bool { return node == n.Name || !a.Prober.Kube.Exists(node) })
	results := map[string]Result{}
	for _, path := range paths {
		results[path.Provider] = combine(path, own[path.Provider], answers)
	}
	return results
}

// exchange publishes the question, and returns the answers once they are complete, or once the standbys' time is up.
func (a *Asker) exchange(ctx context.Context, q question, answerWithin time.Duration) (map[string]answer, error) {
	if err := a.publish(ctx, q); err != nil {
		return nil, err
	}
	deadline := time.Now().Add(claimWithin + answerWithin)
	for wait := claimWithin; clock.Sleep(ctx, wait); wait = pollEvery {
		stored, err := a.load(ctx)
		if err != nil || stored.ID != q.ID {
			return nil, err
		}
		if !stored.pending() || time.Now().After(deadline) {
			return stored.Answers, nil
		}
	}
	return nil, ctx.Err()
}

func (a *Asker) publish(ctx context.Context, q question) error {
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	return term.ChangeLease(ctx, a.Leases, types.NamespacedName{Namespace: a.Namespace, Name: leaseName}, q.putOn)
}

func (a *Asker) load(ctx context.Context) (question, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	l, err := a.Leases.Get(ctx, leaseName, metav1.GetOptions{})
	if err != nil {
		return question{}, err
	}
	return questionOn(l), nil
}

// combine returns a path's result. If the leader reaches the machine, a standby's result counts only if that standby does not,
// or cannot rule out a lost host. Otherwise the worst of the standbys' results counts, because any of them may become the leader,
// and only then is Power set.
func combine(path fleet.ManagementPath, own Result, answers map[string]answer) Result {
	if !own.unreachable() {
		r, from := worst(answers, path.Provider, Result.dependsOnReplica)
		switch {
		case r.unreachable():
			r.Message = fmt.Sprintf("the leader reaches this machine, but the standby on %s, which would have to fence it, does not: %s", from, r.Message)
		case r.blockedByHost() && !own.obstructed:
			r.Message += fmt.Sprintf("; that is the result of the standby on %s, which would have to fence the leader's node", from)
		default:
			return own
		}
		r.Power = Power{}
		return r
	}
	r, from := worst(answers, path.Provider, func(Result) bool { return true })
	r.Power = powerOf(answers, path.Provider)
	switch {
	case from == "" && path.Host != "":
		own.Message += "; the leader runs on this node, and no standby has checked its machine; a host often cannot reach a BMC that shares its network port"
		return own
	case from == "":
		return own
	case r.Reason != "":
		r.Message += fmt.Sprintf("; the standby on %s checked this machine, because the leader runs on it", from)
	}
	return r
}

// powerOf combines what the standbys have read, because the one with the worst result may have read nothing. One Off outweighs any On.
func powerOf(answers map[string]answer, provider string) Power {
	if _, from := worst(answers, provider, Result.readOff); from != "" {
		return Power{Off: true}
	}
	r, _ := worst(answers, provider, Result.readOn)
	return r.Power
}

// worst returns the most serious of the valid results that count, and the node of its standby. from is empty if there is none.
func worst(answers map[string]answer, provider string, counts func(Result) bool) (found Result, from string) {
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		r, answered := answers[node][provider]
		if !answered || !r.valid() || !counts(r) {
			continue
		}
		if from == "" || found.Fenceability().Worse(r.Fenceability()) != found.Fenceability() {
			found, from = r, node
		}
	}
	return found, from
}
