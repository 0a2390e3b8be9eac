package config

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// stubBMC is a BMC that either keeps its session or logs in for each reading.
type stubBMC struct {
	stubDriver
	session bool
}

func (b stubBMC) KeepsSession(time.Duration) bool { return b.session }

// groupOf returns a group with the settings. The providers are named after their drivers.
func groupOf(t *testing.T, settings string) *Group {
	t.Helper()
	bmc := func(session bool) providers.Factory {
		return func(providers.Settings) (providers.Driver, error) { return stubBMC{session: session}, nil }
	}
	registry := providers.Registry{"session": bmc(true), "login": bmc(false), "platform": newStub, "proxmox": newStub, "vsphere": newStub}
	text := "apiVersion: nodefence.io/v1alpha1\nkind: Configuration\nproviders:\n"
	for name := range registry {
		text += fmt.Sprintf("- {name: %s, driver: %[1]s, credentials: {directory: /etc/bmc}}\n", name)
	}
	c, err := Parse([]byte(text+"groups:\n- {name: all, selector: {}, machine: {nodes: {n1: 192.0.2.1}}, "+settings+"}\n"), registry)
	if err != nil {
		t.Fatal(err)
	}
	return &c.Groups[0]
}

func TestProofDefaultsDependOnThePaths(t *testing.T) {
	also := func(provider string) string {
		return ", also: [{machine: {nodes: {n1: 192.0.2.2}}, provider: " + provider + "}]"
	}
	for _, c := range []struct {
		settings      string
		hold, watch   time.Duration
		unwatchedBMCs []string
	}{
		{"provider: platform", 30 * time.Second, 0, nil},
		{"provider: platform" + also("session"), 45 * time.Second, 5 * time.Second, nil},
		{"provider: session", 45 * time.Second, 5 * time.Second, nil},
		{"provider: session, proof: {hold: 30s}", 30 * time.Second, 5 * time.Second, nil},
		{"provider: session, proof: {watch: 0s}", 45 * time.Second, 0, []string{"session"}},
		{"provider: session, proof: {watch: 30s}", 45 * time.Second, 30 * time.Second, []string{"session"}},
		{"provider: session" + also("login"), 45 * time.Second, 5 * time.Second, []string{"login"}},
		{"provider: login", 45 * time.Second, 0, []string{"login"}},
		{"provider: login, proof: {watch: 20s}", 45 * time.Second, 20 * time.Second, nil},
		{"provider: login" + also("session"), 45 * time.Second, 5 * time.Second, []string{"login"}},
		{"provider: login" + also("session, supply: true"), 45 * time.Second, 0, []string{"login"}},
	} {
		g := groupOf(t, c.settings)
		var unwatched []string
		for _, mp := range g.ManagementPaths() {
			if mp.Source().NeedsLongWindow(g.Policy(), fencing.Reading{}) {
				unwatched = append(unwatched, mp.Provider().Name)
			}
		}
		if p := g.Policy(); p.Hold != c.hold || p.WatchEvery != c.watch || !slices.Equal(unwatched, c.unwatchedBMCs) {
			t.Errorf("%s: got hold %s, watch %s and the unwatched BMCs %q; want %s, %s and %q", c.settings, p.Hold, p.WatchEvery, unwatched, c.hold, c.watch, c.unwatchedBMCs)
		}
	}
}

func TestWaitBeforeAPowerOffDependsOnTheDistribution(t *testing.T) {
	for _, c := range []struct {
		powerOff, version string
		want              time.Duration
	}{
		{"whenBroken: true", "v1.33.4+k3s1", 4 * time.Minute},
		{"whenBroken: true", "v1.33.4+rke2r1", 4 * time.Minute},
		{"whenBroken: true", "v1.33.4", time.Minute},
		{"whenBroken: true, after: 1m", "v1.33.4+k3s1", time.Minute},
		{"whenSilent: true", "v1.33.4+k3s1", time.Minute},
	} {
		if got := groupOf(t, "provider: session, powerOff: {"+c.powerOff+"}").PolicyFor(c.version).PowerOffAfter; got != c.want {
			t.Errorf("%s on %s: got after %s, want %s", c.powerOff, c.version, got, c.want)
		}
	}
}

// An editor inserts a schema's default as the value, which then replaces the default for the group or the node.
func TestSchemaOffersOnlyDefaultsThatEveryGroupHas(t *testing.T) {
	var file struct {
		Definitions map[string]struct {
			Properties map[string]struct{ Default, Description string }
		} `json:"$defs"`
	}
	text, err := os.ReadFile("configuration.schema.json")
	noError(t, err)
	noError(t, json.Unmarshal(text, &file))
	general := groupOf(t, "provider: platform").Policy()
	special := groupOf(t, "provider: session, powerOff: {whenBroken: true}").PolicyFor("v1.34.1+k3s1")
	g, b := defaults()
	varying := 0
	for _, key := range policyKeys(&g, &b, &fencing.Policy{}) {
		field := reflect.ValueOf(general).FieldByName(key.field)
		if !field.IsValid() || field.Type() != reflect.TypeFor[time.Duration]() {
			continue
		}
		usual, other := time.Duration(field.Int()), time.Duration(reflect.ValueOf(special).FieldByName(key.field).Int())
		if usual == other {
			continue
		}
		varying++
		section, name, _ := strings.Cut(key.path, ".")
		got := file.Definitions[strings.ToUpper(section[:1])+section[1:]].Properties[name]
		statesBoth := strings.Contains(got.Description, "`"+short(usual)+"`") && strings.Contains(got.Description, "`"+short(other)+"`")
		if got.Default != "" || !statesBoth {
			t.Errorf("%s: got %+v, want no default, and a description with %s and %s", key.path, got, usual, other)
		}
	}
	if varying < 3 {
		t.Errorf("got %d keys whose default varies, want at least proof.hold, proof.watch and powerOff.after", varying)
	}
}

func TestExpiryWarningWaitsForThePlatformsOwnRenewal(t *testing.T) {
	const day = 24 * time.Hour
	for settings, want := range map[string]time.Duration{
		"provider: session":                             14 * day,
		"provider: proxmox":                             7 * day,
		"provider: vsphere":                             3 * day,
		"provider: proxmox, survey: {every: 5m}":        7 * day,
		"provider: proxmox, survey: {warnExpiry: 336h}": 14 * day,
		"provider: vsphere, survey: {warnExpiry: 0s}":   0,
	} {
		if got := groupOf(t, settings).Policy().WarnExpiry; got != want {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}
}
