package check

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// phase is a period in which the BMC reports one state, or times out if that is Unknown. The kubelet runs
// with the given boot ID, or is down if that is 0. With -1, the API server is down.
type phase struct {
	seconds int
	power   fencing.PowerState
	boot    int
}

// watchPhases watches a machine that is healthy for 30 s and then goes through the phases.
func watchPhases(t *testing.T, phases []phase) *hardwareReport {
	return watchWithPolicy(t, fencing.DefaultPolicy(), phases)
}

func watchWithPolicy(t *testing.T, policy fencing.Policy, phases []phase) *hardwareReport {
	var bySecond []phase
	for _, p := range append([]phase{{30, fencing.On, 1}}, phases...) {
		bySecond = append(bySecond, slices.Repeat([]phase{p}, p.seconds)...)
	}
	began := time.Now()
	current := func() phase { return bySecond[min(int(time.Since(began).Seconds()), len(bySecond)-1)] }
	var k kubeletState
	w := machineWatch{policy: policy, out: t.Output(), errs: io.Discard}
	w.read = func(ctx context.Context, _ providers.Machine) fencing.Reading {
		r := fencing.Reading{AskedAt: time.Now(), Power: current().power, Raw: "private"}
		if r.Power == fencing.Unknown {
			<-ctx.Done()
			r.Failure = fencing.Failure{Kind: fencing.TimedOut, Message: "private"}
		}
		r.AnsweredAt = time.Now()
		return r
	}
	w.kubelet = func(context.Context) (kubeletState, error) {
		switch id := current().boot; {
		case id < 0:
			return kubeletState{}, errors.New("connection refused")
		case id > 0:
			k = kubeletState{"private" + strconv.Itoa(id), time.Now().Truncate(10 * time.Second)}
		}
		return k, nil
	}
	report, err := w.run(t.Context(), w.read(t.Context(), w.machine), time.Duration(len(bySecond))*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestWatchJudgesSettings(t *testing.T) {
	const on, off, down = fencing.On, fencing.Off, fencing.Unknown
	const enough, short, unknown = longEnough, tooShort, notMeasured
	for name, c := range map[string]struct {
		phases []phase
		want   [3]adequacy // hold, holdDomain, startWithin
	}{
		"nothing happens":          {nil, [3]adequacy{unknown, unknown, unknown}},
		"quick hardware":           {[]phase{{8, off, 0}, {100, on, 0}, {30, on, 2}, {60, down, 2}, {60, on, 2}}, [3]adequacy{enough, enough, enough}},
		"slow hardware":            {[]phase{{30, off, 0}, {300, on, 0}, {30, on, 2}, {60, down, 2}, {130, off, 2}, {60, on, 2}}, [3]adequacy{short, short, short}},
		"BMC restart first":        {[]phase{{60, down, 1}, {60, off, 1}, {60, on, 1}, {8, off, 0}, {100, on, 0}, {30, on, 2}}, [3]adequacy{enough, enough, enough}},
		"warm reset":               {[]phase{{100, on, 0}, {30, on, 2}}, [3]adequacy{unknown, unknown, enough}},
		"Lease before the boot ID": {[]phase{{400, on, 0}, {15, on, 1}, {30, on, 2}}, [3]adequacy{unknown, unknown, short}},
		"API server on the node":   {[]phase{{8, off, -1}, {100, on, -1}, {30, on, 2}}, [3]adequacy{enough, unknown, enough}},
		"one lost reading":         {[]phase{{3, down, 1}, {60, on, 1}}, [3]adequacy{unknown, unknown, unknown}},
		"a failure within a cycle": {[]phase{{16, off, 0}, {3, down, 0}, {20, off, 0}, {60, on, 0}, {30, on, 2}}, [3]adequacy{short, unknown, enough}},
		"link loss hides a cycle":  {[]phase{{40, down, 0}, {60, on, 0}, {30, on, 2}}, [3]adequacy{unknown, unknown, enough}},
		"false Off, no outage":     {[]phase{{50, off, 1}, {30, on, 1}}, [3]adequacy{short, unknown, unknown}},
		"ends during a false Off":  {[]phase{{60, down, 1}, {60, on, 1}, {60, down, 1}, {40, off, 1}}, [3]adequacy{unknown, unknown, unknown}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				report := watchPhases(t, c.phases)
				if status := report.print(t.Output()); (status == nil) != (c.want == [3]adequacy{enough, enough, enough}) {
					t.Errorf("got the exit status %v for %v", status, c.want)
				}
				for i, m := range report.Settings {
					if m.Result != c.want[i] {
						t.Errorf("%s: got %s, want %s", m.Setting, m.Result, c.want[i])
					}
				}
				if text, err := json.Marshal(report); err != nil || strings.Contains(string(text), "private") {
					t.Errorf("got %s, %v; want a report without text from the machine", text, err)
				}
			})
		})
	}
}

func TestThreePowerCyclesSupportAWindow(t *testing.T) {
	const on, off, down = fencing.On, fencing.Off, fencing.Unknown
	// restart ends the phases with the boot of that number.
	restart := func(boot int, phases ...phase) []phase { return append(phases, phase{100, on, 0}, phase{40, on, boot}) }
	cycle := func(boot, seconds int) []phase { return restart(boot, phase{seconds, off, 0}) }
	two := slices.Concat(cycle(2, 8), cycle(3, 8))
	twoOffs := func(between int) []phase {
		return slices.Concat(two, restart(4, phase{12, off, 0}, phase{between, on, 0}, phase{12, off, 0}))
	}
	for name, c := range map[string]struct {
		phases []phase
		watch  time.Duration
		// want is the supported window in seconds, or 0.
		want offset
	}{
		"two cycles":                    {two, 0, 0},
		"three cycles":                  {slices.Concat(two, cycle(4, 8)), 0, 20},
		"the longest counts":            {slices.Concat(cycle(2, 8), cycle(3, 20), cycle(4, 8)), 0, 35},
		"never under 10 s":              {slices.Concat(cycle(2, 2), cycle(3, 2), cycle(4, 2)), 0, 10},
		"longer than the setting":       {slices.Concat(two, cycle(4, 36)), 0, 60},
		"a warm reset does not count":   {slices.Concat(two, restart(4)), 0, 0},
		"nor does an Off with no boot":  {slices.Concat(two, []phase{{8, off, 3}, {40, on, 3}}), 0, 0},
		"nor one after a BMC's restart": {slices.Concat(two, restart(4, phase{60, down, 0}, phase{8, off, 0})), 0, 0},
		"three Offs in one boot":        {restart(2, phase{8, off, 0}, phase{20, on, 0}, phase{8, off, 0}, phase{20, on, 0}, phase{8, off, 0}), 0, 0},
		"a brief On joins two Offs":     {twoOffs(4), 0, 50},
		"a longer On does not":          {twoOffs(10), 0, 25},
		"unless the watch can miss it":  {twoOffs(10), 15 * time.Second, 55},
		"a new boot keeps cycles apart": {slices.Concat(two, cycle(4, 8)), 5 * time.Minute, 20},
		"a false Off counts as long":    {slices.Concat(two, cycle(4, 8), []phase{{20, off, 4}, {40, on, 4}}), 0, 35},
		"a BMC's restart does not":      {slices.Concat(two, cycle(4, 8), []phase{{60, down, 4}, {60, off, 4}, {60, on, 4}}), 0, 20},
		"failures end an Off":           {slices.Concat(two, restart(4, phase{5, off, 0}, phase{32, down, 0})), 0, 75},
		"a failure hides its beginning": {slices.Concat(two, restart(4, phase{7, down, 0}, phase{8, off, 0})), 0, 30},
		"failures hide a whole cycle":   {slices.Concat(two, cycle(4, 8), restart(5, phase{37, down, 0})), 0, 65},
		"failures beside heartbeats":    {slices.Concat(two, cycle(4, 8), []phase{{37, down, 4}, {40, on, 4}}), 0, 20},
		"the watch ends during an Off":  {slices.Concat(two, cycle(4, 8), []phase{{6, off, 0}}), 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				policy := fencing.DefaultPolicy()
				policy.WatchEvery = c.watch
				report := watchWithPolicy(t, policy, c.phases)
				var out strings.Builder
				_ = report.print(&out) // TestWatchJudgesSettings checks the exit status.
				text := strings.Join(strings.Fields(out.String()), " ")
				want := c.want * offset(time.Second)
				advised := strings.Contains(text, "support proof.hold: "+want.String()) && strings.Contains(text, "cannot know a restart that it has not seen")
				if report.SupportedHold != want || advised != (want > 0) {
					t.Errorf("got %s, want %s\n%s", report.SupportedHold, want, &out)
				}
			})
		})
	}
}

func TestOneCycleNeverAdvisesALowerValue(t *testing.T) {
	const configured = 30 * time.Second
	for took := time.Duration(0); took < 3*configured; took += 700 * time.Millisecond {
		m := measurement{Configured: offset(configured), Longest: offset(took), exercised: true}.judged("")
		_, value, _ := strings.Cut(m.Advice, "at least ")
		if advised, _ := time.ParseDuration(value); (m.Advice != "" || took >= configured) && advised <= max(configured, took) {
			t.Errorf("measured %s: got %q, want more than that and %s", took, m.Advice, configured)
		}
	}
}
