package config

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// allowedHostsError returns the error for a template, in which X stands for a value of the Node, with the allowed hosts.
func allowedHostsError(t *testing.T, template, allowed string) string {
	t.Helper()
	machine := strings.TrimSuffix(templateMachine(template), "}") + ", system: '{{ .Name }}', allowedHosts: [" + allowed + "]}"
	if _, err := Parse([]byte(with(t, goodMachine, machine)), stubRegistry()); err != nil {
		return err.Error()
	}
	return ""
}

func TestAllowedHostsMustBeAbleToMatchTheTemplate(t *testing.T) {
	const accepted, names, either = "", "add yours to the template", "list the network"
	for _, c := range []struct{ template, allowed, advice string }{
		{"idrac-X", "10.0.0.0/16", names},
		{"Xipmi", "10.0.0.0/16, 'fd00::/8'", names},
		{"X.bmc.example.com", "10.0.0.0/16", names},
		{"X.bmc.X", "10.0.0.0/16", names},
		{"X.dc.de", "10.0.0.0/16", names},
		{"https://X.bmc.example.com:8443/redfish", "10.0.0.1", names},
		{"X.bmc.example.com", "bmc.example.com", names},
		{"X.bmc.example.com", "'*.example.org'", names},
		{"X-ipmi", "'*.example.com'", names},
		{"idrac-X", "ilo-1", names},
		{"vcenter.example.com", "10.0.0.0/16", names},
		{"10.0.0.X", "10.1.0.0/16", either},
		{"10.0.X.5", "'*.example.com'", either},
		{"[fd00:1::X]:623", "'fd00:2::/64', 10.0.0.0/8", either},
		{"{{ if .ProviderID }}10.0.0.X{{ else }}X.lan{{ end }}", "192.0.2.0/24", either},

		{"X", "10.0.0.0/16", accepted},
		{"X.BMC.example.com.", "10.0.0.0/16, '*.example.com'", accepted},
		{"X.example.com", "'*.bmc.example.com'", accepted},
		{"idrac-X", "idrac-1", accepted},
		{"idrac-X", "'*.example.com'", accepted}, // The Node's name may have the domain.
		{"10.0.X", "10.0.7.0/24", accepted},
		{"fd00:X", "'fd00::/16'", accepted},
		{"0:0:0:0:0:ffff:X", "10.0.0.0/16", accepted},
		{"X://X/system", "10.0.0.0/16", accepted},
		{"Xredfish/v1", "10.0.0.0/16", accepted},
		{"X8443", "'*.example.com'", accepted},
		{"{{ if .ProviderID }}10.0.0.X{{ else }}X.lan{{ end }}", "'*.lan'", accepted},
	} {
		got := allowedHostsError(t, c.template, c.allowed)
		if rejected := strings.Contains(got, "allowedHosts: matches no address"); !strings.Contains(got, c.advice) || rejected != (got != "") || rejected == (c.advice == accepted) {
			t.Errorf("%s with [%s]: got the error %q, want the advice %q", c.template, c.allowed, got, c.advice)
		}
	}
}

// Whichever parts of an allowed address come from the Node, the file is valid.
func TestTemplateOfAnAllowedAddressIsAccepted(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for host, rules := range map[string][]string{
		"bmc-12.rack.example.com": {"'*.example.com'", "'*.rack.example.com'", "bmc-12.rack.example.com"},
		"IDRAC7.":                 {"idrac7"},
		"10.20.30.40":             {"10.20.30.40", "10.0.0.0/8"},
		"[fd00:1:ab::12]":         {"'fd00:1:ab::12'", "'fd00::/16'"},
		"[::ffff:10.0.0.1]":       {"10.0.0.0/24"},
	} {
		for range 150 {
			from := random.IntN(len(host) + 1)
			to := from + random.IntN(len(host)+1-from)
			around := [][2]string{{"", ""}, {"", ":623"}, {"https://", "/redfish/v1"}, {"X://", ":X"}}[random.IntN(4)]
			template, rule := around[0]+host[:from]+"X"+host[to:]+around[1], rules[random.IntN(len(rules))]
			if got := allowedHostsError(t, template, rule); got != "" {
				t.Errorf("%s with [%s] can produce %s, but got the error %s", template, rule, host, got)
			}
		}
	}
}

func TestMissingAllowedHostsAdvisesNoNetworkForNames(t *testing.T) {
	for template, mayBeIP := range map[string]bool{"idrac-X": false, "X.com": false, "X": true, "X.5": true} {
		_, err := Parse([]byte(with(t, goodMachine, templateMachine(template))), stubRegistry())
		if err == nil || strings.Contains(err.Error(), "network") != mayBeIP {
			t.Errorf("%s: got the error %v, want one that advises a network: %t", template, err, mayBeIP)
		}
	}
}
