package main

const throttleFile = "providers/internal/throttle/throttle.go"

// ofIntegrations covers the rules that drivers and notification channels enforce.
var ofIntegrations = []mutation{
	{"S3", "an identity that a sibling shares", []edit{{"providers/redfish/locate.go", "return identify(m, s, d.siblings(ctx, c, s, refresh)), nil", "return identify(m, s, nil), nil"}}},
	{"S3", "a serial number while a sibling is unread", []edit{{"providers/redfish/siblings.go", `case id.Serial != "" && !e.isStranger(m):`, "case false:"}}},
	{"S3", "a UUID that a sibling shares", []edit{{"providers/internal/redfishdoc/identity.go", "if fencing.SameUUID(id.UUID, s.Identity.UUID) {", "if false {"}}},
	{"S3", "a Nutanix machine's preserved ID", []edit{{"providers/nutanix/parse.go", "v.preservedID() == expected.InstanceID", `v.preservedID() != ""`}}},
	{"S2", "old and new power fields that disagree", []edit{{"providers/internal/redfishdoc/system.go", `old != "" && old != "Off"`, "false"}}},
	{"S2", "bmclib and the strict parser disagree", []edit{{"providers/bmc/session.go", "case system.Power != a.power:", "case false:"}}},
	{"S2", "only a rate limit is waited out", []edit{{throttleFile, "if !p.Throttled {", "if p.Kind != fencing.Busy {"}}},
	{"S5", "only a rejected command is repeated", []edit{{throttleFile, "!p.Throttled || !p.Refused ||", "!p.Throttled ||"}}},
	{"S5", "a throttled power-off is not accepted", []edit{{"providers/powercommand.go", "if p.Throttled && p.Refused {", "if false {"}}},
	{"S5", "a throttled command is not sent late", []edit{{throttleFile, "maxCommandWait = 15 * time.Second", "maxCommandWait = time.Hour"}}},
	{"S14", "a critical alert has its own key", []edit{{"controller/notify/alertkeys.go", `if isCritical(v) && v.Reason != "" {`, "if false {"}}},
	{"S14", "a critical notice outlasts an outage", []edit{{"controller/notify/queue.go", "it.expires = now.Add(maxImportantAge)", "it.expires = now.Add(maxAge)"}}},
	{"S14", "a critical notice outlives the leader", []edit{{"controller/notify/filter.go", "w.replayCritical(n.Case, now)", "_ = now"}}},
}
