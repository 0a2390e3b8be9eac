//go:build integration

package openstack

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/openstack"
	"github.com/nodefence/nodefence/test/peers"
)

func TestKeystoneAndNova(t *testing.T) {
	python := peers.RequirePython(t, "http.server")
	root := peers.Unpack(t, "python3-nova", "nova-common", "python3-keystone", "python3-placement", "python3-wsgi-intercept")
	peers.Isolated(t, func() {
		documented := `"roles": [{"name": "member"}, {"name": "reader"}], "access_rules": ` + documentedRules(t)
		c := startCloud(t, python, root)
		run := func(name string, test func(*testing.T, *cloud, server, client)) {
			t.Run(name, func(t *testing.T) {
				s := c.createServer(t)
				k := newClient(t, c, s, documented)
				r, access := providers.Survey(k.ctx, k.driver, k.machine, true)
				if r.Power != fencing.On || access.OffWarning != "" {
					t.Fatalf("the periodic check: got %+v and %+v, want On without a warning", r, access)
				}
				test(t, c, s, k)
			})
		}
		run("stop and start", testStopAndStart)
		run("hard reboot", testHardReboot)
		run("credentials", testCredentials)
		run("evacuation", testEvacuation) // It leaves a host down.
	})
}

func testStopAndStart(t *testing.T, c *cloud, s server, k client) {
	holdHypervisor(t, func() {
		must(t, k.powerOff())
		k.wantPower(fencing.PoweringOff, "power_state 1")
		must(t, k.powerOff())
	})
	c.awaitState(t, s, "stopped", "")
	k.wantPower(fencing.Off, "power_state 4")
	must(t, k.powerOff())
	holdHypervisor(t, func() {
		must(t, k.driver.PowerOn(k.ctx, k.machine))
		k.wantPower(fencing.PoweringOn, "power_state 4")
	})
	c.awaitState(t, s, "active", "")
	k.wantPower(fencing.On, "power_state 1")
}

func testHardReboot(t *testing.T, c *cloud, s server, k client) {
	holdHypervisor(t, func() {
		c.act(t, s, `{"reboot": {"type": "HARD"}}`)
		c.awaitState(t, s, "active", "reboot_started_hard")
		k.wantPower(fencing.PoweringOn, "power_state 1")
		k.wantNoStop(fencing.Busy, "reboot_started_hard")
	})
	c.awaitState(t, s, "active", "")
	k.wantPower(fencing.On, "power_state 1")
}

func testCredentials(t *testing.T, c *cloud, s server, _ client) {
	inLastHour := fmt.Sprintf(`"roles": [{"name": "reader"}], "expires_at": %q`, time.Now().UTC().Add(30*time.Minute).Format(time.RFC3339))
	reader := newClient(t, c, s, inLastHour)
	reader.wantPower(fencing.On, "power_state 1")
	reader.wantNoStop(fencing.Forbidden, "need --role member")
	newClient(t, c, s, `"roles": [{"name": "member"}]`).wantPower(fencing.Unknown, "needs --role reader")
}

// testEvacuation marks a host as down, although the server's first copy keeps running there.
func testEvacuation(t *testing.T, c *cloud, s server, k client) {
	admin := newClient(t, c, s, `"roles": [{"name": "admin"}, {"name": "member"}, {"name": "reader"}]`)
	c.call(t, "PUT /v2.1/os-services/force-down", `{"host": %q, "binary": "nova-compute", "forced_down": true}`, s.Host)
	k.wantPower(fencing.On, "power_state 1")
	admin.wantPower(fencing.Unknown, "instead of UP")
	admin.wantNoStop(fencing.Failed, "instead of UP")
	holdHypervisor(t, func() {
		c.act(t, s, `{"evacuate": {}}`)
		c.awaitState(t, s, "active", "rebuild_spawning")
		k.wantPower(fencing.PoweringOn, "rebuild_spawning")
		admin.wantPower(fencing.PoweringOn, `host_status "DOWN"`)
		k.wantNoStop(fencing.Failed, "was evacuated")
	})
	await(t, "another host", func() bool { return c.get(t, s).Host != s.Host })
	c.awaitState(t, s, "active", "")
	k.wantNoStop(fencing.Failed, "was evacuated")
	k.wantPower(fencing.On, "power_state 1")

	c.act(t, s, `{"os-stop": null}`)
	c.awaitState(t, s, "stopped", "")
	k.wantPower(fencing.Unknown, "may still be running on its previous host")
}

// documentedRules returns the access rules from the driver's page.
func documentedRules(t *testing.T) string {
	page, err := os.ReadFile("../../docs/providers/openstack.md")
	must(t, err)
	found := regexp.MustCompile(`--access-rules '([^']+)'`).FindSubmatch(page)
	if found == nil {
		t.Fatal("the driver's page has no access rules")
	}
	return string(found[1])
}

// client is the driver, with an application credential of its own, for one server.
type client struct {
	t       *testing.T
	ctx     context.Context
	driver  providers.Driver
	machine providers.Machine
}

// newClient creates an application credential with the given JSON fields.
func newClient(t *testing.T, c *cloud, s server, fields string) client {
	t.Helper()
	created := c.call(t, "POST /v3/users/"+c.user+"/application_credentials", `{"application_credential": {"name": %q, %s}}`, rand.Text(), fields).Credential
	d, err := openstack.New(providers.Settings{
		Name: "cloud", TLS: providers.TLS{CA: c.ca()}, Now: time.Now, Options: fmt.Appendf(nil, `{"authURL": "%s/v3"}`, c.proxy.URL),
	})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return client{t, ctx, d, providers.Machine{
		Node: "node-1", Address: "openstack:///" + s.ID, Expected: fencing.Expectation{Identity: fencing.Identity{InstanceID: s.ID}},
		Credentials: providers.Credentials{Username: created.ID, Password: created.Secret},
	}}
}

func (k client) powerOff() error { return k.driver.PowerOff(k.ctx, k.machine) }

func (k client) wantPower(want fencing.PowerState, text string) {
	k.t.Helper()
	r := k.driver.Read(k.ctx, k.machine)
	k.t.Logf("%s: %s", r.Power, r.Raw)
	if r.Power != want || !strings.Contains(r.Raw+r.Failure.Message, text) {
		k.t.Errorf("got %s (%s), want %s with %q", r.Power, r.Failure.Message, want, text)
	}
}

func (k client) wantNoStop(kind fencing.FailureKind, text string) {
	k.t.Helper()
	err := k.powerOff()
	if providers.KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		k.t.Fatalf("power off: got %v, want %s with %q", err, kind, text)
	}
}
