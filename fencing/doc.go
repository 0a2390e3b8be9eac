// Package fencing makes every fencing decision. Decide takes a group's Policy, a node's Case and
// one Observation, and returns the next Case and the actions to take. Check verifies each action
// again, independently, just before it is carried out. docs/safety.md defines the safety rules S1
// to S19 that the comments cite.
//
// The package does no I/O, reads no clock, uses no randomness and imports only the standard
// library. Time enters as Observation.Now, and the same input produces the same output. The JSON
// tags of Policy, Case, Observation and all they contain are the storage format of the journal, and
// must not change.
//
// Files are named by stage:
//
//	model_*     the input, the stored case and all else that Decide and Check share
//	evidence_*  readings, heartbeats and what is recorded about them
//	verdict*    what the evidence proves about the machine
//	guard_*     cluster-wide limits: budget, storms, quorum, other controllers' claims
//	decide*     the state machine; start with advance in decide.go
//	check*      the final safety check; it needs only model_*
//	reasons*    the text, severity, rule and alert of each reason
//
// A power loss goes through decide.go (the case opens), evidence_offproof.go (Off readings
// accumulate), verdict.go (they become a proof), decide_suspected.go (nothing blocks the case),
// decide_taint.go (the taint is intended), check.go and check_proof.go (it is verified),
// decide_tainted.go (the workloads leave) and decide_untaint.go (the node returns).
//
// The rules for a taint are implemented twice:
//
//	    Decide                                    Check
//	S1  PathHistory.whyNoProof, evidence_path.go  checker.whyNoProof, check_path.go
//	S2  Case.absorbReading, evidence_retry.go     checker.offStreak, checker.excused
//	S3  Source.accepts                            checker.identityAccepted
//	S4  PathHistory.whyNoProof, decide_taint.go   checker.checkTaint, checker.whyNoProof
//
// Outside the state machine, explain.go lists the rules that apply to a case, [JudgeFenceability]
// judges healthy machines, and [DegradedPolicy] decides on draining nodes that still run.
//
// [Decide], [Check] and the types that they use are meant for other programs. The remaining names
// serve the controller's implementation.
package fencing
