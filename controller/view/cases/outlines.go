package cases

import (
	"context"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Outlines returns all cases with at least the fields that a history needs. It builds them from
// table columns, a twentieth of the full size, and falls back to List if those are unavailable or
// insufficient.
func (r *Reader) Outlines(ctx context.Context) (all []*v1alpha1.FencingCase, unreadable []error, err error) {
	rows, err := r.table(ctx, bareCases)
	enough := err == nil && len(rows) < maxRows
	for i := 0; enough && i < len(rows); i++ {
		var fc *v1alpha1.FencingCase
		fc, enough = rows[i].Outline()
		all = append(all, fc)
	}
	if !enough {
		return List[v1alpha1.FencingCase](ctx, r, v1alpha1.FencingCases.Resource)
	}
	return all, nil, nil
}

// Outline builds a case from a row. It fails if a column is invalid, or if the last reason is
// unknown to this version, which then needs the stored message.
func (r Row) Outline() (fc *v1alpha1.FencingCase, ok bool) {
	ok = true
	at := func(column string) *metav1.MicroTime {
		if r.Columns[column] == "" {
			return nil
		}
		t, err := time.Parse(time.RFC3339, r.Columns[column])
		ok = ok && err == nil
		return &metav1.MicroTime{Time: t}
	}
	s := v1alpha1.FencingCaseStatus{
		State: r.Columns["State"], Group: r.Columns["Group"], OpenedAt: at("Opened-At"), ClosedAt: at("Closed-At"),
		Taint:    &v1alpha1.Taint{AppliedAt: at("Tainted-At"), EvacuatedAt: at("Evacuated-At"), FirstProof: r.Columns["Proof"]},
		Progress: &v1alpha1.Progress{Fault: r.Columns["Fault"], FaultAt: at("Fault-At")},
	}
	if text := r.Columns["Power-Offs"]; text != "" {
		attempts, err := strconv.ParseInt(text, 10, 32)
		ok = ok && err == nil
		s.PowerOff = &v1alpha1.PowerOff{Attempts: int32(attempts)}
	}
	if r.Columns["Would-Taint-At"] != "" {
		s.Timeline = []v1alpha1.TimelineEntry{{Reason: string(fencing.ReasonObserveOnly)}}
	}
	if last := r.Columns["Last"]; last != "" {
		ok = ok && fencing.Reason(last).Known()
		s.Timeline = append(s.Timeline, v1alpha1.TimelineEntry{Reason: last})
	}
	return &v1alpha1.FencingCase{ObjectMeta: metav1.ObjectMeta{Name: r.Name}, Spec: v1alpha1.FencingCaseSpec{NodeName: r.Columns["Node"]}, Status: s}, ok
}

// Stub builds a case with a row's state, hold and namespaces, so that a case that cannot be decoded is still counted.
func (r Row) Stub() *v1alpha1.FencingCase {
	fc, _ := r.Outline()
	fc.Status.Namespaces = r.Columns["Namespaces"]
	if held := r.Columns["Held"]; held != "" {
		fc.Status.Hold = &v1alpha1.Hold{Reason: held, Message: r.Columns["Why"]}
	}
	return fc
}
