// Package simulation runs the whole controller in virtual time: an API server with
// versions, conflicts and watches, machines that have power and an image that runs,
// and everything that goes wrong with them, written as stories or drawn from seeds.
//
// A life drawn from a seed has 5 to 50 nodes, two controllers, ten minutes in which everything goes wrong, and then
// peace, in which all must come to rest. Machines lose their power, hang or restart; BMCs are slow, dead, restart or lie;
// the API server is slow, loses answers, and carries out what nobody waits for any more; controllers are killed at any
// of their calls, cut off or stand still; persons do what persons do. truth_test.go has what must hold each second.
//
// A life is played again by its seed. As a scenario file it would have to name every call, and would fit no other version.
// What one finds becomes a small test, or a scenario where the core was wrong.
//
// What lives here: the simulated world, its stories and its seeds. What must not:
// decisions of its own, and anything that listens to a network.
package simulation
