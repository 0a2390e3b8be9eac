// Package standby contains the two tasks for which a replica reads machines although it is not the leader. It sends no command to a
// machine, and no notification.
//
// [Standby] starts the proof of a failure while the leader is overdue.
//
// [Answerer] checks the machine of the leader's node. A leader never fences its own node (S8), so its own route to that machine
// is irrelevant: a BMC that shares its host's network port responds to every host but that one, and a standby may lack a route that
// the leader has. Each periodic check of that machine therefore takes these steps, through the Lease nodefence-standby:
//
//  1. The leader's [Asker] writes a question, which replaces the previous one and its answers.
//  2. Each standby claims the question, reads the machine once, and writes its answer.
//  3. The leader waits for the standbys that have claimed the question, and then uses their answers.
//
// A standby has no schedule and never retries, so the leader's limits on logins also bound the standby's. An answer changes the
// condition Fenceable and the certificate that `nodefence pin` offers. For a path that the leader cannot read, it also sets or ends the
// contradiction, and gives the reset time. It is never part of a proof, and changes no identity, trouble or proof window.
package standby
