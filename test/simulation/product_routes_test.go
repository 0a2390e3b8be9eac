package simulation

import (
	"slices"
	"time"
)

// route leads from the replica on a node to a host on the in-memory network.
type route struct{ node, host string }

// routeRows are the faults of a single replica. They mean little without another fault, so only the histories use them.
var routeRows = []faultRow{
	routeRow("leader-loses-bmcs", (*product).latestLeader, (*product).allEndpoints),
	routeRow("leader-loses-some-bmcs", (*product).latestLeader, (*product).someEndpoints),
	routeRow("leader-loses-pager", (*product).latestLeader, onlyThePager),
	routeRow("standby-loses-bmcs", (*product).standbyNode, (*product).allEndpoints),
	routeRow("standby-loses-pager", (*product).standbyNode, onlyThePager),
	{name: "handover", inject: (*product).stopLeader, repair: func(*product) {}},
	{name: "slow-restart", inject: (*product).restartStandbySlowly, repair: func(*product) {}},
}

// routeRow cuts routes from a node. They stay cut if its replica restarts or changes its role.
func routeRow(name string, node func(*product) string, hosts func(*product) []string) faultRow {
	return faultRow{name: name, inject: func(p *product) { p.loseRoutes(node(p), hosts(p)...) }, lasts: minutes(3, 15), repair: (*product).restoreRoutes}
}

func (p *product) latestLeader() string { return p.lastLeader }

// standbyNode returns the node of a running standby, or "".
func (p *product) standbyNode() string {
	for _, r := range p.runningReplicas() {
		if r.node != p.lastLeader {
			return r.node
		}
	}
	return ""
}

func (p *product) allEndpoints() []string { return p.managementHosts }

func (p *product) someEndpoints() []string {
	if !p.onBareMetal() { // The judge does not know which of a cluster's endpoints a reading uses.
		return p.managementHosts
	}
	return slices.DeleteFunc(slices.Clone(p.managementHosts), func(string) bool { return p.random.IntN(2) == 0 })
}

func onlyThePager(*product) []string { return []string{pagingHost} }

// loseRoutes drops the packets between a node's replica and the hosts, until the actor calls restoreRoutes.
func (p *product) loseRoutes(node string, hosts ...string) {
	if p.lostRoutes == nil {
		p.lostRoutes = map[route]int{}
	}
	for _, host := range hosts {
		p.lostRoutes[route{node, host}]++
		p.cutRoutes = append(p.cutRoutes, route{node, host})
	}
	for _, r := range p.runningReplicas() {
		p.applyRoutes(r)
	}
}

func (p *product) restoreRoutes() {
	for _, cut := range p.cutRoutes {
		p.lostRoutes[cut]--
	}
	p.cutRoutes = nil
	for _, r := range p.runningReplicas() {
		p.applyRoutes(r)
	}
}

// applyRoutes gives a replica's process the routes of its node.
func (p *product) applyRoutes(r *replicaPod) {
	for _, host := range append([]string{pagingHost}, p.managementHosts...) {
		p.net.SetBlocked(r.process.name, host, p.lostRoutes[route{r.node, host}] > 0)
	}
	if p.has(hiddenFromHost) {
		p.net.SetBlocked(r.process.name, managementHost(numberOf(r.node)), true)
	}
}

// endpointOf returns the host through which nodefence reads the node's machine.
func (p *product) endpointOf(node string) string {
	return p.managementHosts[(numberOf(node)-1)%len(p.managementHosts)]
}

// lacksRouteTo reports whether a replica that must read the node's machine has lost its route. That is the leader. For the
// leader's own node, it is each standby if there are any.
func (p *product) lacksRouteTo(node string) bool {
	if len(p.lostRoutes) == 0 {
		return false
	}
	endpoint := p.endpointOf(node)
	if node == p.lastLeader && p.standbyNode() != "" {
		return slices.ContainsFunc(p.runningReplicas(), func(r *replicaPod) bool { return r.node != node && p.lostRoutes[route{r.node, endpoint}] > 0 })
	}
	return p.lostRoutes[route{p.lastLeader, endpoint}] > 0
}

// stopLeader deletes the leader's pod.
func (p *product) stopLeader() {
	if r := p.replicaOn(p.leaderNode()); r != nil && r.process != nil && p.apiState() == apiUp {
		r.process.cancel()
	}
}

// restartStandbySlowly restarts a standby, whose caches then stay empty for a while, as in a large cluster.
func (p *product) restartStandbySlowly() {
	if r := p.replicaOn(p.standbyNode()); r != nil && r.process != nil && p.apiState() == apiUp {
		r.slowLists = 20 * time.Second
		r.process.cancel()
	}
}

// changeLeader stops the leader, and waits until another replica has taken over.
func (p *product) changeLeader() {
	p.t.Helper()
	before := p.leaderNode()
	p.stopLeader()
	p.await(time.Minute, "another leader", func() bool { return p.leaderNode() != "" && p.leaderNode() != before })
}
