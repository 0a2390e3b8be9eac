package main

const (
	yieldFile    = "controller/runner.go"
	noLeaderFile = "controller/notify/noleader.go"
)

// ofReplicas covers the pages of a replica whose node or token is failing.
var ofReplicas = []mutation{
	{"S14", "a replica makes way again after another has led", []edit{{yieldFile, "if !c.health.Record().OwnNodeDown {", "if false {"}}},
	{"S14", "replicas on unresponsive nodes stop yielding", []edit{{yieldFile, "r.OwnNodeDown = true", "r.OwnNodeDown = false"}}},
	{"S14", "a replica that yields does not page OwnNode", []edit{{yieldFile, " && !onlyStartsTimer && ", " && onlyStartsTimer && false && "}}},
	{"S14", "one rejected token does not delay NoLeader", []edit{{noLeaderFile, " && !rejectedBefore:", " && !rejectedBefore && false:"}}},
	{"S14", "one rejected token keeps the copies of Secrets", []edit{{"controller/notify/secrets.go", "rejectedFor <= leaderCheckEvery", "rejectedFor < 0"}}},
	{"S14", "a closed case resolves NoLeader", []edit{{noLeaderFile, "n.Kind == message.Closed || ", ""}}},
	{"S14", "a taint resolves NoLeader", []edit{{noLeaderFile, " || n.Entry.Reason == fencing.ReasonTaintApplied", ""}}},
}
