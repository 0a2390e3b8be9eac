package capture_test

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/capture"
	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const (
	uuid     = "4c4c4544-0035-3410-8050-c6c04f314733"
	serial   = "5A41GS3"
	password = "cAnArY-s3cret"
)

var drivers = providers.Registry{"redfish": redfish.New, "ipmi": ipmi.New}

func machine(t *testing.T) *lab.Machine {
	t.Helper()
	m := lab.New(lab.Config{Name: "rack7-node3", UUID: lab.MustUUID(uuid), Serial: serial})
	t.Cleanup(m.Close)
	return m
}

// TestTake checks that replaying a capture has the same result as reading the machine, and that the capture is
// anonymized.
func TestTake(t *testing.T) {
	bmc, err := rf.Start(rf.Config{Systems: []rf.System{{Machine: machine(t)}}, Accounts: []rf.Account{{Name: "fencer", Password: password, Role: rf.ReadOnly}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bmc.Close() })
	old, err := ipmibmc.Start(machine(t), ipmibmc.Config{Users: []ipmibmc.User{{Name: "fencer", Password: password}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = old.Close() })
	for driver, m := range map[string]providers.Machine{
		"redfish": {Address: bmc.URL(), Fingerprint: bmc.Fingerprint()}, "ipmi": {Address: old.Addr()},
	} {
		d, err := drivers[driver](providers.Settings{Name: "x", Now: time.Now})
		if err != nil {
			t.Fatal(err)
		}
		m.Node, m.Credentials = "rack7-node3", providers.Credentials{Username: "fencer", Password: password}
		m.Expected.UUID = map[string]string{"redfish": strings.ToUpper(uuid), "ipmi": strings.ReplaceAll(uuid, "-", "")}[driver]
		c, read := capture.Take(t.Context(), d, m, nil)
		text, err := json.Marshal(c)
		if err != nil || read.Power != fencing.Off {
			t.Fatalf("%s: got %v, %v (%s); want Off", driver, err, read.Power, read.Failure.Message)
		}
		for _, private := range []string{uuid, m.Expected.UUID, serial, password, "fencer", "rack7", "127.0.0.1", "c6 c0 4f"} {
			if strings.Contains(strings.ToLower(string(text)), strings.ToLower(private)) {
				t.Errorf("%s: the capture reveals %s: %s", driver, private, text)
			}
		}
		file := filepath.Join(t.TempDir(), "capture.json")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err = capture.Load(file); err != nil {
			t.Fatal(err)
		}
		p, err := capture.Play(t.Context(), c, drivers)
		if err != nil || p.Reading.Power != fencing.Off || p.Match != fencing.IdentityProved {
			t.Errorf("%s: the replay returned %v, %v, %s (%s); want Off with a proved identity\n%s", driver, err, p.Reading.Power, p.MatchWhy, p.Reading.Failure.Message, text)
		}
	}
}

// TestTakeKeepsVendorSpellings records a replayed BMC, and checks that the anonymized capture still
// proves the machine without revealing its serial numbers.
func TestTakeKeepsVendorSpellings(t *testing.T) {
	for _, name := range []string{"service-tag-in-sku", "system-type-of-the-vendor", "links-in-lower-case"} {
		c, err := capture.Load("../redfish/testdata/captures/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		c.Expected.UUID, c.Right = "", nil
		r := &recorder{}
		before, err := capture.Play(t.Context(), c, providers.Registry{"redfish": func(s providers.Settings) (providers.Driver, error) {
			d, err := redfish.New(s)
			r.Driver = d
			return r, err
		}})
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := json.Marshal(r.taken); strings.Contains(string(text), "NF0") {
			t.Errorf("%s: a serial number is in %s", name, text)
		}
		after, err := capture.Play(t.Context(), r.taken, drivers)
		if err != nil || after.Match != fencing.IdentityProved || after.Reading.Power != fencing.Off || !slices.Equal(after.Asked, before.Asked) {
			t.Errorf("%s: got %v, %v, %s after requests %q; want Off with a proved identity after %q", name, err, after.Reading.Power, after.MatchWhy, after.Asked, before.Asked)
		}
	}
}

// recorder is a driver that captures its reading.
type recorder struct {
	providers.Driver
	taken *capture.Capture
}

func (r *recorder) Read(ctx context.Context, m providers.Machine) (reading fencing.Reading) {
	r.taken, reading = capture.Take(ctx, r.Driver, m, nil)
	return reading
}

func (r *recorder) Close() error { return r.Driver.(io.Closer).Close() }

// TestAnonymizationKeepsRedfishPaths checks that anonymization does not corrupt a capture if the username or node name also occurs
// in Redfish paths.
func TestAnonymizationKeepsRedfishPaths(t *testing.T) {
	bmc, err := rf.Start(rf.Config{Systems: []rf.System{{Machine: machine(t)}}, Accounts: []rf.Account{{Name: "redfish", Password: password, Role: rf.ReadOnly}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bmc.Close() })
	d, err := redfish.New(providers.Settings{Name: "x", Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	c, _ := capture.Take(t.Context(), d, providers.Machine{
		Node: "systems", Address: bmc.URL(), Fingerprint: bmc.Fingerprint(), Credentials: providers.Credentials{Username: "redfish", Password: password},
	}, nil)
	if p, err := capture.Play(t.Context(), c, drivers); err != nil || p.Reading.Power != fencing.Off {
		t.Errorf("got %v, %v (%s); want Off", err, p.Reading.Power, p.Reading.Failure.Message)
	}
}

// TestLoad checks that Load rejects an invalid capture and names the file.
func TestLoad(t *testing.T) {
	for text, wantText := range map[string]string{
		"": "not a capture", "null {}": "unexpected data", `{"replies":{}}`: "replies", `{"over":"../x.json"}`: "same directory", `{"over":"capture.json"}`: "references has more than",
	} {
		file := filepath.Join(t.TempDir(), "capture.json")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := capture.Load(file); err == nil || !strings.Contains(err.Error(), wantText) || !strings.Contains(err.Error(), file) {
			t.Errorf("%s: got %v, want an error with the file name and %q", text, err, wantText)
		}
	}
}

// TestTakeKeepsTheLoginResponse checks that a capture has the BMC's Location, and not the driver's
// correction of it.
func TestTakeKeepsTheLoginResponse(t *testing.T) {
	const login = "POST /redfish/v1/SessionService/Sessions"
	for _, name := range []string{"login-without-location", "login-location-without-slash"} {
		c, err := capture.Load("../redfish/testdata/captures/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		r := &recorder{}
		if _, err := capture.Play(t.Context(), c, providers.Registry{"redfish": func(s providers.Settings) (providers.Driver, error) {
			d, err := redfish.New(s)
			r.Driver = d
			return r, err
		}}); err != nil {
			t.Fatal(err)
		}
		got, recorded := r.taken.Answers[login]
		if want := c.Answers[login].Header["Location"]; !recorded || got.Header["Location"] != want {
			t.Errorf("%s: got %+v, want Location %q", name, got.Header, want)
		}
	}
}
