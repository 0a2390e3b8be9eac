package config

import "testing"

func TestIllnessPowerOffRequiresDrainAndWhenBroken(t *testing.T) {
	for _, drain := range []bool{false, true} {
		for _, whenBroken := range []bool{false, true} {
			g, _ := defaults()
			g.Illness.Signs = []Sign{{Condition: "ReadonlyFilesystem", Status: "True", For: g.Illness.WellFor}}
			g.Illness.PowerOff, g.Illness.Drain, g.PowerOff.WhenBroken = true, drain, whenBroken
			p := problems{seen: map[Problem]bool{}}
			validateIllness(&g, &p)
			if valid := len(p.found) == 0; valid != (drain && whenBroken) {
				t.Errorf("drain %t, whenBroken %t: got the problems %v", drain, whenBroken, p)
			}
		}
	}
}
