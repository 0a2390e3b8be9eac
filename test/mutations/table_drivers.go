package main

// ofDrivers covers the defaults that protect local disks and passwords, and the rules for supply paths.
var ofDrivers = []mutation{
	{"S5", "no power-off erases local disks", []edit{
		{"fencing/decide_localdisks.go", `e.Hints.LocalDisks != "" {`, "false {"},
		{"fencing/check_poweroff.go", `k.require(e.Hints.LocalDisks == "",`, "k.require(true,"},
	}},
	{"S5", "a driver refuses to erase local disks", []edit{{"providers/internal/localdisks/localdisks.go", `if disks == "" {`, "if true {"}}},
	{"S5", "an EC2 type that cannot be looked up is not stopped", []edit{{"providers/aws/localdisks.go", `return "", p`, `return "", nil`}}},
	{"S1", "a second supply path is rejected", []edit{{"config/supply.go", "case i > first:", "case i < first:"}}},
	{"S1", "a supply path beside a hypervisor is rejected", []edit{{"config/supply.go", "return other != mp &&", "return false &&"}}},
	{"S13", "an arbitrary host needs allowedHosts", []edit{{"config/impliedhosts.go", "if !restricted {", "if false {"}}},
	{"S13", "a template's fixed text is enforced", []edit{{"config/impliedhosts.go", "mp.address.allowed = append(mp.address.allowed, rule)", "_ = rule"}}},
	{"S13", "fence agents encrypt by default", []edit{{"providers/fenceagent/input.go", `add(meta.find(encryptionSwitches...), "1")`, ""}}},
	{"S13", "fence agents check the host key", []edit{{"providers/fenceagent/input.go", `"-o StrictHostKeyChecking=yes " + defaults`, "defaults"}}},
}
