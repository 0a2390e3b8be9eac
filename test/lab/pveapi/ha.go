package pveapi

import (
	"maps"
	"slices"
)

// Recover runs one round of the HA manager after it has fenced a node. It moves each running VM that it manages there to
// another node, where the VM is stopped until the caller starts it.
//
// The manager passes from the state fence through recovery to started within one round, and publishes its status only
// afterwards (manage and next_state_recovery in Manager.pm). So a VM shows recovery only if no node can take it. The manager then
// tries again in each round.
func (s *Server) Recover(fenced string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(s.vms)) {
		v := s.vms[id]
		if v.Node != fenced || !slices.Contains([]string{"started", "fence", "recovery"}, v.HA) {
			continue
		}
		v.HA = "recovery"
		if at := slices.IndexFunc(nodes, func(node string) bool { return s.canTake(node, v) }); at >= 0 {
			v.Node, v.HA, v.Status, v.QMP = nodes[at], "started", "stopped", ""
		}
		s.vms[id] = v
	}
}

// canTake reports whether HA may place the VM on the node. The caller holds mu.
func (s *Server) canTake(node string, v VM) bool {
	for _, other := range s.vms {
		sameRule := v.KeepApart != "" && other.KeepApart == v.KeepApart
		if sameRule && other.ID != v.ID && other.Node == node {
			return false
		}
	}
	return !s.offline[node]
}
