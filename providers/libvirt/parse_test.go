package libvirt

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
)

// TestPower covers every state that libvirt documents, with every reason that changes its meaning. The constants
// come from a client that was generated from libvirt's headers.
func TestPower(t *testing.T) {
	const unknown = fencing.Unknown
	for _, c := range []struct {
		state  client.DomainState
		reason int32
		saved  bool
		// here is the result from one host's report alone. allHostsKnown is the result if no other host can run the
		// domain.
		here, allHostsKnown fencing.PowerState
	}{
		{client.DomainNostate, 0, false, unknown, unknown},
		{client.DomainRunning, int32(client.DomainRunningBooted), false, fencing.On, fencing.On},
		{client.DomainRunning, int32(client.DomainRunningMigrated), false, fencing.On, fencing.On},
		{client.DomainBlocked, 0, false, fencing.On, fencing.On},
		{client.DomainPaused, int32(client.DomainPausedUser), false, fencing.Suspended, fencing.Suspended},
		{client.DomainPaused, int32(client.DomainPausedMigration), false, fencing.Suspended, fencing.Suspended},
		{client.DomainPaused, int32(client.DomainPausedSave), false, fencing.Suspended, fencing.Suspended},
		{client.DomainPaused, int32(client.DomainPausedIoerror), false, fencing.Suspended, fencing.Suspended},
		{client.DomainPaused, int32(client.DomainPausedPostcopy), false, fencing.Suspended, fencing.Suspended},
		{client.DomainPaused, int32(client.DomainPausedShuttingDown), false, fencing.PoweringOff, fencing.PoweringOff},
		{client.DomainPaused, int32(client.DomainPausedCrashed), false, fencing.On, fencing.On},
		{client.DomainPaused, int32(client.DomainPausedStartingUp), false, fencing.PoweringOn, fencing.PoweringOn},
		{client.DomainPaused, 99, false, fencing.Suspended, fencing.Suspended},
		{client.DomainShutdown, int32(client.DomainShutdownUser), false, fencing.PoweringOff, fencing.PoweringOff},
		{client.DomainShutoff, int32(client.DomainShutoffShutdown), false, fencing.Off, fencing.Off},
		{client.DomainShutoff, int32(client.DomainShutoffDestroyed), false, fencing.Off, fencing.Off},
		{client.DomainShutoff, int32(client.DomainShutoffDestroyed), true, fencing.Suspended, fencing.Suspended},
		{client.DomainShutoff, int32(client.DomainShutoffCrashed), false, fencing.Off, fencing.Off},
		{client.DomainShutoff, int32(client.DomainShutoffFailed), false, unknown, fencing.Off},
		{client.DomainShutoff, int32(client.DomainShutoffFromSnapshot), false, fencing.Off, fencing.Off},
		{client.DomainShutoff, int32(client.DomainShutoffDaemon), false, fencing.Off, fencing.Off},
		{client.DomainShutoff, int32(client.DomainShutoffSaved), false, fencing.Suspended, fencing.Suspended},
		{client.DomainShutoff, int32(client.DomainShutoffSaved), true, fencing.Suspended, fencing.Suspended},
		{client.DomainShutoff, int32(client.DomainShutoffMigrated), false, unknown, unknown},
		{client.DomainShutoff, int32(client.DomainShutoffMigrated), true, fencing.Suspended, fencing.Suspended},
		{client.DomainShutoff, int32(client.DomainShutoffUnknown), false, unknown, fencing.Off},
		{client.DomainShutoff, 99, false, unknown, unknown},
		{client.DomainCrashed, int32(client.DomainCrashedPanicked), false, fencing.On, fencing.On},
		{client.DomainPmsuspended, 0, false, fencing.Suspended, fencing.Suspended},
		{99, 0, false, unknown, unknown},
		{-1, 0, false, unknown, unknown},
	} {
		d := domain{state: uint32(c.state), reason: uint32(c.reason), saved: c.saved}
		for allHostsKnown, want := range map[bool]fencing.PowerState{false: c.here, true: c.allHostsKnown} {
			got, err := d.power(allHostsKnown)
			if got != want || (err != nil) != (want == unknown) {
				t.Errorf("%s, allHostsKnown=%t: got %s, %v; want %s", d.raw(), allHostsKnown, got, err, want)
			}
		}
	}
}

// TestErrorCodes checks that the driver's error codes match libvirt's headers.
func TestErrorCodes(t *testing.T) {
	for ours, theirs := range map[uint32]client.ErrorNumber{
		codeOperationDenied: client.ErrOperationDenied, codeNoDomain: client.ErrNoDomain,
		codeAuthFailed: client.ErrAuthFailed, codeOperationTimeout: client.ErrOperationTimeout, codeAuthCancelled: client.ErrAuthCancelled,
		codeResourceBusy: client.ErrResourceBusy, codeAccessDenied: client.ErrAccessDenied, codeAuthUnavailable: client.ErrAuthUnavailable,
	} {
		if ours != uint32(theirs) {
			t.Errorf("got error code %d, want %d", ours, theirs)
		}
	}
}

func TestStatesAreOnThePage(t *testing.T) {
	providertest.States(t, name, stateNames...)
	providertest.States(t, name, shutoffNames...)
}

// TestMerge checks that one host's report that a domain is shut off counts only if all other hosts agree.
func TestMerge(t *testing.T) {
	now := time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)
	report := func(state, reason uint32) domain {
		now = now.Add(time.Second)
		return domain{state: state, reason: reason, askedAt: now, answeredAt: now.Add(time.Millisecond)}
	}
	fails := func(kind fencing.FailureKind) domain { return domain{err: providers.Problemf(kind, "x")} }
	off, on, absent, timedOut := report(shutoff, shutoffDestroyed), report(running, 1), fails(fencing.NotFound), fails(fencing.TimedOut)
	migrated, saved, arriving := report(shutoff, shutoffMigrated), report(shutoff, shutoffSaved), report(paused, 2)
	for name, c := range map[string]struct {
		reports []domain
		want    fencing.PowerState
		kind    fencing.FailureKind
	}{
		"off":                            {[]domain{off}, fencing.Off, 0},
		"absent":                         {[]domain{absent}, fencing.Unknown, fencing.NotFound},
		"absent everywhere":              {[]domain{absent, absent}, fencing.Unknown, fencing.NotFound},
		"off, and absent elsewhere":      {[]domain{absent, off}, fencing.Off, 0},
		"off on both":                    {[]domain{off, migrated}, fencing.Off, 0},
		"off, and on elsewhere":          {[]domain{off, on}, fencing.On, 0},
		"migrated, and off elsewhere":    {[]domain{migrated, off}, fencing.Off, 0},
		"migrated, and on elsewhere":     {[]domain{on, migrated}, fencing.On, 0},
		"migrated, and absent elsewhere": {[]domain{migrated, absent}, fencing.Unknown, fencing.NotFound},
		"migrated away from all":         {[]domain{migrated, migrated}, fencing.Unknown, fencing.NotFound},
		"off, and saved elsewhere":       {[]domain{off, saved}, fencing.Suspended, 0},
		"off, and a host times out":      {[]domain{off, timedOut}, fencing.Unknown, fencing.TimedOut},
		"absent, and a host times out":   {[]domain{absent, timedOut}, fencing.Unknown, fencing.TimedOut},
		"on, and a host times out":       {[]domain{timedOut, on}, fencing.On, 0},
		"migration in progress":          {[]domain{on, arriving}, fencing.On, 0},
		"on twice":                       {[]domain{on, on}, fencing.Unknown, fencing.Ambiguous},
		"off, absent and a host refuses": {[]domain{off, absent, fails(fencing.Forbidden)}, fencing.Unknown, fencing.Forbidden},
	} {
		one, err := merge(c.reports)
		got := fencing.Unknown
		if err == nil {
			got, err = one.power(true)
		}
		if got != c.want || err != nil && providers.KindOf(err) != c.kind || err == nil && c.kind != 0 {
			t.Errorf("%s: got %s, %v; want %s, failure %q", name, got, err, c.want, c.kind)
		}
	}
	// The merged result is as old as the oldest report.
	if one, err := merge([]domain{migrated, off}); err != nil || !one.askedAt.Equal(off.askedAt) || !one.answeredAt.Equal(migrated.answeredAt) {
		t.Errorf("got askedAt %s, answeredAt %s, %v; want %s, %s", one.askedAt, one.answeredAt, err, off.askedAt, migrated.answeredAt)
	}
}

// TestMigrationDuringLookup covers a domain that migrates to a host that has just reported it as absent.
func TestMigrationDuringLookup(t *testing.T) {
	hosts := []access{{endpoint: endpoint{host: "slow"}}, {endpoint: endpoint{host: "quick"}}}
	var moved atomic.Bool
	answered := make(chan struct{})
	one, err := findOnHosts(t.Context(), hosts, selector{}, func(_ context.Context, who access, _ selector) (domain, error) {
		if who.host == "slow" {
			<-answered
			moved.Store(true)
			return domain{state: shutoff, reason: shutoffMigrated}, nil
		}
		if moved.Load() {
			return domain{state: running}, nil
		}
		defer close(answered)
		return domain{}, providers.Problemf(fencing.NotFound, "not here")
	})
	if power, _ := one.power(true); err != nil || power != fencing.On {
		t.Errorf("got %s, %v; want On", power, err)
	}
}

func TestPage(t *testing.T) {
	defaults, err := parseOptions(nil)
	if err != nil {
		t.Fatal(err)
	}
	providertest.Page(t, name, defaults)
}

func TestParseAddress(t *testing.T) {
	for address, want := range map[string]string{
		"kvm-1.example.com":                  "tls kvm-1.example.com:16514 qemu:///system",
		"10.0.0.1:16515":                     "tls 10.0.0.1:16515 qemu:///system",
		"[2001:db8::1]":                      "tls [2001:db8::1]:16514 qemu:///system",
		"qemu://kvm-1/system":                "tls kvm-1:16514 qemu:///system",
		"qemu+tls://kvm-1:1/system":          "tls kvm-1:1 qemu:///system",
		"qemu+ssh://kvm-1/system":            "ssh kvm-1:22 qemu:///system",
		"qemu+libssh2://kvm-1:2222/system":   "ssh kvm-1:2222 qemu:///system",
		"fd00::1:443":                        "tls [fd00::1:443]:16514 qemu:///system",
		"xen+ssh://xen-1/system":             "ssh xen-1:22 xen:///system",
		"qemu:///system":                     "unix /s qemu:///system",
		"qemu+unix:///system":                "unix /s qemu:///system",
		"qemu+tcp://kvm-1/system":            "plain TCP",
		"qemu+ext://kvm-1/system":            "a transport other than",
		"qemu+ssh://secret@kvm-1/system":     "contains a username",
		"qemu+ssh://kvm-1/system?keyfile=/x": "parameters",
		"qemu+ssh:///system":                 "must have a host",
		"qemu+unix://kvm-1/system":           "must have a host",
		"qemu+ssh://kvm-1":                   "not a libvirt URI",
		"qemu+ssh://kvm-1:/system":           "no host, or an empty port",
		"":                                   "must have a host",
		"secret:x:y":                         "not a valid URI",
		"QEMU+ssh+x://kvm-1/system":          "not a libvirt URI",
	} {
		e, err := parseAddress(address, "/s")
		got := string(e.transport) + " " + e.host + " " + e.uri
		if err == nil && got != want || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%q: got %q, %v; want %q", address, got, err, want)
		}
	}
}

func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		``: "",
		`{"hosts": ["kvm-1", "qemu+ssh://kvm-2/system"], "socket": "/run/libvirt/virtqemud-sock", "user": "fence", "keyFile": "/k", "certificateFile": "/c", "knownHostsFile": "/h"}`: "",
		`{"fixedHost": true}`:                     "",
		`{"fixedHost": true, "hosts": ["kvm-1"]}`: "options.fixedHost",
		`{"hosts": ["kvm-1", "qemu+tcp://x/y"]}`:  "options.hosts[1]",
		`{"socket": "run/libvirt"}`:               "options.socket",
		`{"socket": ""}`:                          "options.socket",
		`{"user": "Pa55word"}`:                    "options.user",
		`{"hosts": ["Pa55word"]}`:                 "options.hosts[0]",
		`{"certificateFile": "/c"}`:               "options.keyFile",
		`{"knownHostsFile": "~/.ssh/known"}`:      "options.knownHostsFile",
		`{"fixdHost": true}`:                      "fixdHost",
		`{} {}`:                                   "more than one",
	} {
		_, err := New(providers.Settings{Name: "x", Options: []byte(text), Now: time.Now})
		if (want == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// TestUUID checks that the daemon's UUID bytes are decoded in the order of the text form.
func TestUUID(t *testing.T) {
	r := &reply{rest: body(nil).domain(domain{name: "node-1", uuid: uuid{0x7c, 0x9e, 0x66, 0x79, 0x74, 0x25, 0x40, 0xde, 0x94, 0x4b, 0xe0, 0x7f, 0xc1, 0xf9, 0x0a, 0xe7}, id: -1})}
	d := r.domain()
	if err := r.checkLength(); err != nil || d.name != "node-1" || d.id != -1 || d.uuid.String() != "7c9e6679-7425-40de-944b-e07fc1f90ae7" {
		t.Errorf("got name %s, UUID %s, ID %d, error %v; want the encoded domain", d.name, d.uuid, d.id, err)
	}
}

func TestRateLimitHidesNoFailure(t *testing.T) {
	throttled := domain{err: &providers.Problem{Kind: fencing.Busy, Throttled: true}}
	down := domain{err: providers.Problemf(fencing.Unreachable, "down")}
	off := domain{state: shutoff, reason: shutoffDestroyed}
	for _, hosts := range [][]domain{{throttled, down, off}, {off, down, throttled}} {
		if _, err := merge(hosts); providers.KindOf(err) != fencing.Unreachable {
			t.Errorf("got %+v, want Unreachable", err)
		}
	}
}

// TestStopOfASuspendedDomain checks that a domain is stopped only if no copy of its memory can remain (S12).
func TestStopOfASuspendedDomain(t *testing.T) {
	for reason, stops := range map[client.DomainPausedReason]bool{
		client.DomainPausedUser: true, client.DomainPausedIoerror: true, client.DomainPausedWatchdog: true, client.DomainPausedUnknown: false,
		client.DomainPausedMigration: false, client.DomainPausedSave: false, client.DomainPausedSnapshot: false, client.DomainPausedPostcopy: false,
	} {
		if err := (domain{state: paused, reason: uint32(reason)}).checkCommand(fencing.Off, true); (err == nil) != stops {
			t.Errorf("paused for reason %d: got %v, want a stop: %t", reason, err, stops)
		}
	}
	for _, d := range []domain{{state: pmSuspended}, {state: shutoff, reason: shutoffShutdown, saved: true}} {
		if d.checkCommand(fencing.Off, true) == nil {
			t.Errorf("state %d: got no error, want a refusal", d.state)
		}
	}
}
