package all_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/all"
)

// hostDriverOptions has the drivers that log in at the host in a machine's address. DIR is the directory of recordingAgent.
var hostDriverOptions = map[string]string{
	"redfish": "{}", "ipmi": "{}", "bmc": `{"drivers": ["gofish"]}`, "proxmox": "{}", "nutanix": "{}", "vsphere": "{}", "libvirt": "{}",
	"fenceagent": `{"agent": "fence_recording", "directory": "DIR"}`,
}

// recordingAgent is a fence agent that only writes down its address.
const recordingAgent = `#!/bin/sh
read -r action
if [ "$action" = action=metadata ]; then
	echo '<resource-agent><parameters><parameter name="ip"/><parameter name="ipport"/><parameter name="password"/></parameters>
<actions><action name="off"/><action name="reboot"/><action name="status"/></actions></resource-agent>'
else
	read -r address && printf %s "${address#ip=}" > "${0%/*}/address"
fi
`

func annotatedConfig(driver, allowedHosts string) (*config.Configuration, error) {
	return config.Parse(fmt.Appendf(nil, `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: p, driver: %s, credentials: {secret: {namespace: nodefence, name: p}}}
groups:
- {name: all, selector: {}, provider: p, machine: {annotation: bmc, %s}}
`, driver, allowedHosts), all.Registry())
}

// addressCheck returns a function that applies the allowed hosts to a Node's annotation.
func addressCheck(t *testing.T, allowedHosts string) func(address string) error {
	c, err := annotatedConfig("redfish", "allowedHosts: ["+allowedHosts+"]")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return func(address string) error {
		_, err := c.Groups[0].ManagementPaths()[0].Entry(config.NodeView{Name: "node-1", Annotations: map[string]string{"bmc": address}})
		return err
	}
}

// trickyAddresses returns known ways to confuse a parser about the host, and random combinations of their parts.
func trickyAddresses() []string {
	addresses := []string{
		"a.site.test", "A.SITE.TEST", "a.site.test.", "a.site.test..", "a.site.test:443", "https://a.site.test/", "a.site.test@other.test", "other.test#.site.test",
		"other.test?.site.test", `other.test\.site.test`, "other.test/.site.test", "other.test:1/a.site.test", "a.site.test:443,other.test", "other.test://a.site.test/:",
		"https://other.test%2f.site.test", "[fd00::1]", "[fd00::1%25eth0]:443", "fd00::1%other.test", "::ffff:192.0.2.1", "192.0.2.1.other.test", "[a.site.test]:443",
		"qemu+tls://a.site.test/system?socket=x", "qemu+unix://a.site.test/system", "a.sİte.test", "https://a.sİte.test", "a.ſite.test", "\u212a.site.test", "other.test。.site.test",
		"fd00::1:443", "192.0.2.1]",
	}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	for range 800 {
		a := []rune(pick("", "", "https://", "qemu+ssh://", "other.test://") + pick("a.site.test", "A.sİte.test", "192.0.2.1", "fd00::1", "[fd00::1]", "[::ffff:192.0.2.1]") +
			pick("", "", ":443", "/system", ":22/system", "/:"))
		for range random.IntN(3) {
			i := random.IntN(len(a) + 1)
			a = []rune(string(a[:i]) + pick("/", "//", ":", "://", "#", "?", `\`, "%", "%2f", "[", "]", ".", ",", ";", "0", "。", "other.test") + string(a[i:]))
		}
		addresses = append(addresses, string(a))
	}
	return addresses
}

// hostsContacted reads a machine with a dialer that opens no connection, and returns the hosts that the driver has tried.
func hostsContacted(t *testing.T, driver, agentDir, address string) []string {
	var mu sync.Mutex
	var hosts []string
	d, err := all.Registry()[driver](providers.Settings{
		Name: "p", Options: []byte(strings.ReplaceAll(hostDriverOptions[driver], "DIR", agentDir)), Now: time.Now,
		Dial: func(_ context.Context, _, to string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			host, _, _ := net.SplitHostPort(to)
			hosts = append(hosts, host)
			return nil, errors.New("this test has no network")
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	d.Read(t.Context(), providers.Machine{
		Node: "node-1", Address: address, Credentials: providers.Credentials{Username: "fencer@pve!token", Password: "secret"},
		Expected: fencing.Expectation{Identity: fencing.Identity{UUID: "7c9e6679-7425-40de-944b-e07fc1f90001"}},
	})
	mu.Lock()
	defer mu.Unlock()
	if given, err := os.ReadFile(filepath.Join(agentDir, "address")); err == nil {
		if err := os.Remove(filepath.Join(agentDir, "address")); err != nil {
			t.Fatal(err)
		}
		host := string(given)
		if u, err := url.Parse("https://" + host); err == nil && net.ParseIP(host) == nil { // That is how fence_redfish uses it.
			host = u.Hostname()
		}
		hosts = append(hosts, host)
	}
	return hosts
}

var plainHost = regexp.MustCompile(`^[\w.-]+$`)

// sameHost reports whether a and b are the same IP address, or the same name in plain ASCII.
func sameHost(a, b string) bool {
	if x, err := netip.ParseAddr(a); err == nil {
		y, err := netip.ParseAddr(b)
		return err == nil && x.Unmap() == y.Unmap()
	}
	return plainHost.MatchString(a) && plainHost.MatchString(b) && strings.EqualFold(a, b)
}

// For any address that a rule allows, a driver dials exactly the host that was checked, or nothing.
func TestDriversDialOnlyTheCheckedHost(t *testing.T) {
	allow, reject := addressCheck(t, "'*.site.test', 'fd00::/64', 192.0.2.0/24"), addressCheck(t, "nothing.invalid")
	checkedHosts := map[string]string{}
	for _, address := range trickyAddresses() {
		if allow(address) == nil {
			checkedHosts[address] = regexp.MustCompile(`the host (\S+) is not in`).FindStringSubmatch(reject(address).Error())[1]
		}
	}
	for driver := range all.Registry() {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			_, err := annotatedConfig(driver, "")
			_, listed := hostDriverOptions[driver]
			if takesHost := err != nil && strings.Contains(err.Error(), "allowedHosts: is missing"); takesHost != listed {
				t.Fatalf("hostDriverOptions lists the driver: %t, want %t", listed, takesHost)
			}
			if !listed {
				return
			}
			agentDir, contacted := t.TempDir(), 0
			if err := os.WriteFile(filepath.Join(agentDir, "fence_recording"), []byte(recordingAgent), 0o700); err != nil {
				t.Fatal(err)
			}
			for address, checked := range checkedHosts {
				for _, host := range hostsContacted(t, driver, agentDir, address) {
					if contacted++; !sameHost(host, checked) {
						t.Errorf("the address %s is checked as %s, but leads to %s", address, checked, host)
					}
				}
			}
			if contacted < 10 {
				t.Errorf("got %d attempts to connect for %d addresses, want at least 10", contacted, len(checkedHosts))
			}
		})
	}
}
