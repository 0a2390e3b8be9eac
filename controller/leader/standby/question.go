package standby

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// leaseName is the Lease, in nodefence's namespace, whose annotation holds the latest question.
	leaseName, annotation = "nodefence-standby", "nodefence.io/check"
	// answerMargin is the time that a standby has in addition to proof.timeout, to fetch a rejected certificate and to write its answer.
	answerMargin = 5 * time.Second
	// maxMessage bounds the bytes of a result's message. maxName is the FencingMachine's limit for the names in a certificate.
	maxMessage, maxName = 2048, 256
)

// question asks the standbys to check the machine of the leader's node.
type question struct {
	// ID distinguishes the questions.
	ID   string `json:"id"`
	Node string `json:"node"`
	// Paths has the management paths to check, by provider.
	Paths map[string]askedPath `json:"paths"`
	// Answers has an entry for the node of each standby that has claimed the question.
	Answers map[string]answer `json:"answers,omitempty"`
}

// askedPath is one management path in a question.
type askedPath struct {
	// Settings is the leader's result of settingsOf.
	Settings string `json:"settings"`
	// Reached is set if the leader reaches the machine by this path.
	Reached bool `json:"reached,omitzero"`
}

// answer has one standby's results, by provider. It is empty while that standby is reading the machine.
type answer map[string]Result

// Result is the outcome of checking one management path. It has no identity or permission, and is never part of a proof.
type Result struct {
	// Reason, Message and Warning are those of a fencing.Fenceability.
	Reason  fencing.Reason `json:"reason,omitzero"`
	Message string         `json:"message,omitzero"`
	Warning bool           `json:"warning,omitzero"`
	// OnlyRecordDiffers is that of the fencing.Fenceability too.
	OnlyRecordDiffers bool `json:"onlyRecordDiffers,omitzero"`
	// Unread is set if the reading failed.
	Unread bool `json:"unread,omitzero"`
	// Untrusted is the certificate that was rejected, or nil.
	Untrusted *v1alpha1.MachineCertificate `json:"untrusted,omitzero"`
	Power
	// obstructed is that of the leader's own result. It is not part of an answer.
	obstructed bool
}

// Power is what the standbys have read of the power state of the right machine.
type Power struct {
	// On is set if the machine read On.
	On bool `json:"on,omitzero"`
	// LastReset is the reset time in that reading, or zero.
	LastReset time.Time `json:"lastReset,omitzero"`
	// Chassis is set if a chassis reported On in that reading.
	Chassis bool `json:"chassis,omitzero"`
	// Off is set if any standby has answered OffWhileReady. The leader derives it.
	Off bool `json:"-"`
}

// NewResult returns the result with the given parts.
func NewResult(r fencing.Fenceability, unread bool, untrusted *v1alpha1.MachineCertificate) Result {
	return Result{Reason: r.Reason, Message: r.Message, Warning: r.Warning, OnlyRecordDiffers: r.OnlyRecordDiffers, Unread: unread, Untrusted: untrusted, obstructed: r.Obstructed}
}

// Fenceability returns whether the path could prove a failure.
func (r Result) Fenceability() fencing.Fenceability {
	return fencing.Fenceability{Reason: r.Reason, Message: r.Message, Warning: r.Warning, Obstructed: r.obstructed || r.blockedByHost(), OnlyRecordDiffers: r.OnlyRecordDiffers}
}

func (r Result) unreachable() bool { return r.Reason == fencing.ReasonUnreachable }

// blockedByHost reports whether the machine was read, but a lost host would block its proof. That is the only obstacle that differs
// between the replicas, because only the leader can have watched the machine since before the loss.
func (r Result) blockedByHost() bool { return r.Reason == fencing.ReasonHostUnreachable && !r.Unread }

// dependsOnReplica reports whether the problem can exist for a standby alone.
func (r Result) dependsOnReplica() bool { return r.unreachable() || r.blockedByHost() }

func (r Result) readOff() bool { return r.Reason == fencing.ReasonOffWhileReady }

// readOn reports whether the result has an On, and no reason that rules one out.
func (r Result) readOn() bool {
	unidentified := r.Reason == fencing.ReasonWrongMachine || r.Reason == fencing.ReasonIdentityUnproved
	return r.On && !r.Unread && !unidentified
}

// valid reports whether a standby could have found the result, and a FencingMachine can store it. If the API server rejected
// that write, the leader's own findings would be lost with it.
func (r Result) valid() bool {
	if _, err := r.LastReset.UTC().MarshalText(); err != nil {
		return false
	}
	if r.Reason == "" {
		return r == Result{Power: r.Power}
	}
	if !slices.Contains(fencing.Reasons(), r.Reason) || len(r.Message) > maxMessage {
		return false
	}
	return r.Untrusted == nil || r.Reason == fencing.ReasonUntrusted && validCertificate(r.Untrusted)
}

func validCertificate(c *v1alpha1.MachineCertificate) bool {
	digest, err := providers.ParseFingerprint(c.Fingerprint)
	plainFingerprint := err == nil && len(c.Fingerprint) == 2*len(digest)
	return plainFingerprint && utf8.RuneCountInString(c.Subject) <= maxName && utf8.RuneCountInString(c.Issuer) <= maxName
}

// settingsOf identifies the settings on which a path's result depends, because each replica loads a changed configuration in its
// own time. It covers where the credentials are stored, but not their values, which could be guessed from a hash (S13).
func settingsOf(p fencing.Policy, path fleet.ManagementPath) string {
	var settings, credentials string
	if path.Revision != nil {
		settings, credentials = path.Revision()
	}
	return fmt.Sprintf("%s %s %t %t %s %s", p.Mode, p.ReadTimeout, path.ReadOnly, path.AllowUnproved, settings, credentials)
}

// questionOn returns the question on the Lease. An unreadable question is empty.
func questionOn(l *coordinationv1.Lease) (q question) {
	if json.Unmarshal([]byte(l.Annotations[annotation]), &q) != nil {
		return question{}
	}
	return q
}

// putOn writes the question and its answers to the Lease.
func (q question) putOn(l *coordinationv1.Lease) {
	text, _ := json.Marshal(q) // It has only plain fields.
	metav1.SetMetaDataAnnotation(&l.ObjectMeta, annotation, string(text))
}

// pending reports whether a standby has claimed the question, and not answered it yet.
func (q question) pending() bool {
	for _, a := range q.Answers {
		if len(a) == 0 {
			return true
		}
	}
	return false
}
