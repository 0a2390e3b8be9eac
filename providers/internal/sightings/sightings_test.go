package sightings

import (
	"testing"
	"time"
)

func TestOnlyAnUninterruptedRunRulesOutALostHost(t *testing.T) {
	for name, test := range map[string]struct {
		before, after Run
		gap           time.Duration
		want          bool
	}{
		"watched throughout":       {Run{Host: "a"}, Run{Host: "a"}, MaxGap, true},
		"a gap without a run's ID": {Run{Host: "a"}, Run{Host: "a"}, 2 * MaxGap, false},
		"a gap with the same ID":   {Run{"a", 7}, Run{"a", 7}, 2 * MaxGap, false},
		"restarted":                {Run{"a", 7}, Run{"a", 8}, time.Second, false},
		"moved off the lost host":  {Run{Host: "b"}, Run{Host: "a"}, time.Second, false},
	} {
		var log Log[string]
		now, lost := time.Unix(1e9, 0), []string{"b"}
		log.Running("vm", test.before, nil, now.Add(-test.gap))
		log.Running("vm", test.after, lost, now)
		log.Stopped("vm", lost, now)
		if hosts, _ := log.RuledOut("vm", now); (len(hosts) > 0) != test.want {
			t.Errorf("%s: got the hosts %q, want the lost one ruled out: %t", name, hosts, test.want)
		}
	}
}
