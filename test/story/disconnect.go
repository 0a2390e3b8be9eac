package story

// Disconnect stops the heartbeats of the fleet's first count nodes, as the failure of their switch does. Their machines keep
// running.
func (f *Fleet) Disconnect(count int) {
	for _, n := range f.nodes[:count] {
		n.dead.Store(true)
	}
}
