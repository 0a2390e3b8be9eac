package memory

// OutOfUse reports whether the node is drained, so that its health says nothing about the other nodes.
func (h *NodeHealth) OutOfUse(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.nodes[name].drained()
}
