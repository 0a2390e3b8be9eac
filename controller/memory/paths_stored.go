package memory

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// This file converts between a PathState and its entry in the FencingMachine, which is all that the next leader knows of the path.

// Store copies the state's persistent fields to p.
func (s PathState) Store(p *v1alpha1.MachineProvider) {
	p.SetDoubts(s.Doubts)
	p.Restarts, p.ChassisAlwaysOnSince = nil, nil
	if !s.ChassisAlwaysOn.IsZero() {
		p.ChassisAlwaysOnSince = &metav1.Time{Time: s.ChassisAlwaysOn.UTC().Truncate(time.Second)}
	}
	restarts := s.Restarts
	r := v1alpha1.MachineRestarts{Unsteady: s.Restarts.Unsteady}
	if restarts.BootID != "" && (!restarts.Unsteady || restarts.Latest.Equal(restarts.Reset)) { // A time that keeps changing would cause constant writes.
		r.BootID, r.LastReset, r.Told = restarts.BootID, &metav1.MicroTime{Time: restarts.Reset.UTC()}, restarts.ReportsRestarts
	}
	if restarts.BootTime > 0 {
		r.Longest = &metav1.Duration{Duration: restarts.BootTime.Round(time.Second)}
	}
	if restarts.ReturnTime > restarts.BootTime {
		r.SlowReturn = &metav1.Duration{Duration: restarts.ReturnTime.Round(time.Second)}
	}
	if r != (v1alpha1.MachineRestarts{}) {
		p.Restarts = &r
	}
}

// loadPathState is the inverse of PathState.Store.
func loadPathState(p *v1alpha1.MachineProvider) PathState {
	s := PathState{PathRecord: fencing.RecordOf(p.Doubts())}
	if p.ChassisAlwaysOnSince != nil {
		s.ChassisAlwaysOn = p.ChassisAlwaysOnSince.UTC()
	}
	if r := p.Restarts; r != nil {
		s.Restarts = fencing.RestartHistory{BootID: r.BootID, ReportsRestarts: r.Told, Unsteady: r.Unsteady}
		if r.LastReset != nil {
			s.Restarts.Reset = r.LastReset.UTC()
		}
		if r.Longest != nil {
			s.Restarts.BootTime = r.Longest.Duration
		}
		if r.SlowReturn != nil {
			s.Restarts.ReturnTime = r.SlowReturn.Duration
		}
	}
	return s
}

// PathState returns the stored state of a path of the Node with this UID.
func (m *Machines) PathState(node, uid string, s fencing.Source) PathState {
	return find(m.pathRecords(node, uid), s)
}

// pathRecords returns the stored path records of the Node with this UID.
func (m *Machines) pathRecords(node, uid string) map[string]PathState {
	known := map[string]PathState{}
	s, _ := m.Get(node)
	if s.NodeUID != uid {
		return known
	}
	for _, p := range s.Providers {
		known[cmp.Or(p.Path, p.Provider)] = loadPathState(&p)
	}
	return known
}
