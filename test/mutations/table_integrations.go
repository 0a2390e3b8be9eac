package main

const throttleFile = "providers/internal/throttle/throttle.go"

// ofIntegrations covers the rules that drivers and notification channels enforce.
var ofIntegrations = []mutation{
	{"S3", "an identifier that another Redfish system shares is ignored", []edit{{"providers/redfish/locate.go", "return identify(m, s, d.siblings(ctx, c, s, refresh)), nil", "return identify(m, s, nil), nil"}}},
	{"S3", "the serial number is ignored until all systems at the address have been read", []edit{{"providers/redfish/siblings.go", `case id.Serial != "" && !e.isStranger(m):`, "case false:"}}},
	{"S3", "a UUID that another Redfish system shares is ignored", []edit{{"providers/internal/redfishdoc/identity.go", "if fencing.SameUUID(id.UUID, s.Identity.UUID) {", "if false {"}}},
	{"S3", "a Proxmox machine on an offline host is not replaced by its copy", []edit{{"providers/proxmox/search.go", "len(unknown) == 0 || len(found) > 1", "true"}}},
	{"S2", "Harvester's taint does not declare a host off", []edit{{"providers/kubevirt/parse.go", "!n.harvester()", "true"}}},
	{"S2", "a machine that started after a host was lost may still run there", []edit{{"providers/internal/sightings/sightings.go", "known && last.run == run", "!known || last.run == run"}}},
	{"S2", "a KubeVirt instance may have replaced one on a lost host", []edit{{"providers/kubevirt/losthost.go", "steady.until.Sub(s.from) >= cleanupTime && ", ""}}},
	{"S2", "a KubeVirt instance may have moved to a host that was lost later", []edit{{"providers/kubevirt/losthost.go", " && lostAt.Before(s.until)", ""}}},
	{"S18", "a server in a down Nova cell is not missing", []edit{{"providers/openstack/driver.go", "s, err = d.api.get(ctx, acc, p.id)", "err = providers.Problemf(fencing.NotFound, notFoundAdvice)"}}},
	{"S3", "a Nutanix machine's preserved ID must match the Node's", []edit{{"providers/nutanix/parse.go", "v.preservedID() == expected.InstanceID", `v.preservedID() != ""`}}},
	{"S2", "PowerState Off does not count if the legacy Power field disagrees", []edit{{"providers/internal/redfishdoc/system.go", `old != "" && old != "Off"`, "false"}}},
	{"S2", "an Off fails if its cross-check gets no response", []edit{{"providers/internal/crosscheck/chassis.go", "case p.Kind != fencing.TimedOut && p.Kind != fencing.Unreachable:", "default:"}}},
	{"S2", "an unanswered uptime check stays due", []edit{{"providers/redfish/crosscheck.go", "if err == nil && state.stage == before.stage {", "if state.stage == before.stage {"}}},
	{"S2", "a lost Redfish session makes every node at that address reread the uptime", []edit{{"providers/redfish/session.go", "d.suspectRestart(c.base)", "_ = c.base"}}},
	{"S2", "a cross-check is repeated if a neighbour ends its Redfish session", []edit{{"providers/redfish/call.go", "case d.endedByAnother(n.session, c):", "case false:"}}},
	{"S2", "a chassis that reports On is excused only after the uptime check", []edit{{"providers/redfish/crosscheck.go", "err == nil && r.Hints.ChassisOn", "r.Hints.ChassisOn"}}},
	{"S2", "a driver remembers a chassis that contradicted an Off", []edit{{"providers/internal/crosscheck/chassis.go", "cs.open[key] = against[0]", ""}}},
	{"S2", "bmclib's power state must agree with the strict parser", []edit{{"providers/bmc/session.go", "case system.Power != a.power:", "case false:"}}},
	{"S2", "a request is retried only after a rate limit", []edit{{throttleFile, "if !p.Throttled {", "if p.Kind != fencing.Busy {"}}},
	{"S5", "a power command is repeated only if it was certainly not executed", []edit{{throttleFile, "!p.Throttled || !p.Refused ||", "!p.Throttled ||"}}},
	{"S5", "a rate-limited power-off is not treated as accepted", []edit{{"providers/powercommand.go", "if p.Throttled && p.Refused {", "if false {"}}},
	{"S5", "the wait for a rate limit before a power command is limited", []edit{{throttleFile, "maxCommandWait = 15 * time.Second", "maxCommandWait = time.Hour"}}},
	{"S5", "a server that Nova has just evacuated is not stopped", []edit{{"providers/openstack/driver.go", "t.Against = checkStop(", "_ = checkStop("}}},
	{"S14", "each critical reason has its own alert key", []edit{{"controller/notify/alertkeys.go", `if isCritical(v) && v.Reason != "" {`, "if false {"}}},
	{"S14", "a critical notification survives a long channel outage", []edit{{"controller/notify/queue.go", "it.expires = now.Add(maxImportantAge)", "it.expires = now.Add(maxAge)"}}},
	{"S14", "a critical notification survives a leader change", []edit{{"controller/notify/filter.go", "w.replayCritical(n.Case, now)", "_ = now"}}},
}
