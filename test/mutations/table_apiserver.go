package main

const selfCheckFile = "controller/selfcheck.go"

// ofAPIServer covers the failure of an API server or of the controller's permissions.
var ofAPIServer = []mutation{
	{"S6", "a dead Lease watch makes the cluster state unknown", []edit{{"controller/watch_stall.go", "if watch.After(connection) {", "if false {"}}},
	{"S4", "a patch that waits for a webhook needs further safety checks", []edit{{finalCheckFile, "if deadline > kube.PatchDeadline {", "if false {"}}},
	{"S7", "OpenShift's etcd pods count", []edit{{"controller/kube/controlplane.go", `"openshift-" + component`, `"none"`}}},
	{"S14", "a replica that sees no leader notifies the channels", []edit{{"controller/controller.go", "defer c.watchLeader(ctx)()", ""}}},
	{"S14", "a leader that cannot work notifies the channels", []edit{{selfCheckFile, "s.alert(n)", "_ = n"}}},
}
