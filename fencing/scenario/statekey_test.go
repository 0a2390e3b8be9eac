package scenario

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

const (
	onlyReported = "it is only reported"
	constant     = "it is constant in a search"
)

// notInKey lists the fields of a Case that Key ignores, with the reason. An entry includes everything below it.
var notInKey = map[string]string{
	"Node": constant, "Group": constant, "ClosedAt": onlyReported, "Disruption": onlyReported, "Progress": onlyReported,
	"Timeline":         "it only suppresses repeated messages",
	"Verdict.Message":  onlyReported,
	"Hold.Remedy":      onlyReported,
	"Hold.Command":     onlyReported,
	"Hold.Confirmable": onlyReported,
	"Hold.Message":     onlyReported,
	"PowerOn.Doubt":    constant,

	"Histories.Provider": constant, "Histories.Path": constant, "Histories.Streak.Provider": constant,
	"Histories.Streak.Last": "it is the time of the newest reading", "Histories.Streak.LastAnswered": "it is the time of the newest reading",
	"Histories.LateRenewal": "scenarios track the Lease, so it stays zero",

	"Histories.Readings.Provider": constant, "Histories.Readings.Driver": constant, "Histories.Readings.Address": constant,
	"Histories.Readings.AnsweredAt": "the latency is constant", "Histories.Readings.Identity": "Match summarises it",
	"Histories.Readings.Hints": "the key has the provider's settings and times from which they follow",
	"Histories.Readings.Raw":   onlyReported, "Histories.Readings.MatchReason": onlyReported, "Histories.Readings.Failure.Message": onlyReported,
	"Histories.Readings.Failure.RetryAfter": constant, "Histories.Readings.Watchdog.Bound": constant,
	"Histories.Readings.Watchdog.Silent": "the key has the time from which it counts",

	"PowerOff.Failure.Message": onlyReported, "PowerOff.Failure.RetryAfter": constant, "PowerOff.Failure.Throttled": constant, "PowerOff.Failure.PortClosed": constant,
	"PowerOn.Failure.Message": onlyReported, "PowerOn.Failure.RetryAfter": constant, "PowerOn.Failure.Throttled": constant, "PowerOn.Failure.PortClosed": constant,
	"PowerOff.Failure.HostLost": constant, "PowerOff.Failure.RestartExpected": constant, "PowerOn.Failure.HostLost": constant, "PowerOn.Failure.RestartExpected": constant,
	"Taint.Effect": constant, "Taint.FirstProof": onlyReported, "Taint.FirstProvider": onlyReported, "Taint.DeletionIncomplete": onlyReported,
	"SystemUUID": constant, "Storage.SystemUUID": constant, "ReplacedAt": constant, "Boot.PowerOffAt": onlyReported,

	"Storage.Fences.Name": "it is derived from the time", "Storage.Fences.Class": constant, "Storage.Fences.CIDRs": constant,
	"Requests.ID": "it only tells requests apart", "Requests.Name": onlyReported, "Requests.By": onlyReported, "Requests.Why": onlyReported,
	"Requests.At": "it is just before GrantedAt", "Requests.NodeUID": constant, "Requests.Provider": constant,
	"Detach.Volume": onlyReported, "Detach.Message": onlyReported,
	"Exposure.Cause": onlyReported, "Exposure.Suspects": onlyReported,
}

// The search merges worlds with equal keys, so it cannot find a fault that depends on a field that the key omits.
func TestKeyCoversEveryFieldOfACase(t *testing.T) {
	w := New()
	w.policy.Mode = fencing.Fence
	// The key compares some fields with the Node, the Lease or the machine, so these start as zero too.
	w.node, w.lease, w.machine.reset = fencing.NodeFacts{}, fencing.LeaseFacts{}, time.Time{}
	w.ctl.stored = fencing.Case{Histories: []fencing.PathHistory{{Readings: []*fencing.Evidence{{Reading: fencing.Reading{Hints: fencing.Hints{ChassisOn: true}}}}}}}
	unused := maps.Clone(notInKey)
	eachField("", reflect.ValueOf(&w.ctl.stored).Elem(), func(path string, v reflect.Value) (done bool) {
		delete(unused, path)
		if notInKey[path] != "" {
			return true
		}
		before := w.Key()
		if !setNonZero(v, w.now) {
			return false
		}
		if w.Key() == before {
			t.Errorf("Key ignores Case.%s; add it to ofCase, or to notInKey with a reason", path)
		}
		v.SetZero()
		return true
	})
	for path := range unused {
		t.Errorf("notInKey lists %s, which does not exist", path)
	}
}

// eachField visits v and then, unless visit is done with it, its fields or its first element.
func eachField(path string, v reflect.Value, visit func(path string, v reflect.Value) (done bool)) {
	switch {
	case visit(path, v):
	case v.Kind() == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		eachField(path, v.Elem(), visit)
	case v.Kind() == reflect.Slice:
		v.Grow(1)
		v.SetLen(1)
		eachField(path, v.Index(0), visit)
	default:
		for i := range v.NumField() {
			below := path
			if f := v.Type().Field(i); !f.Anonymous {
				below = strings.TrimPrefix(path+"."+f.Name, ".")
			}
			eachField(below, v.Field(i), visit)
		}
	}
}

// setNonZero changes a scalar, and reports whether v is one.
func setNonZero(v reflect.Value, now time.Time) bool {
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(now))
	case v.Type() == reflect.TypeFor[time.Duration]():
		v.SetInt(int64(time.Minute))
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	default:
		return false
	}
	return true
}
