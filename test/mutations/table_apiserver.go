package main

const selfCheckFile = "controller/selfcheck.go"

// ofAPIServer covers the failure of an API server or of the controller's permissions.
var ofAPIServer = []mutation{
	{"S6", "a dead Lease watch makes the cluster state unknown", []edit{{"controller/watch_blindness.go", "if watch.After(connection) {", "if false {"}}},
	{"S14", "a replica that sees no leader notifies the channels", []edit{{"controller/controller.go", "defer c.watchLeader(ctx)()", ""}}},
	{"S14", "a leader that cannot work notifies the channels", []edit{{selfCheckFile, "s.alert(n)", "_ = n"}}},
}
