package config

import (
	"testing"
	"time"
)

func TestDurationsAcceptDays(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{"180d": 180 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "2w": 14 * day, "48h": 2 * day} {
		if got := mustParse(t, good+"records: {keepFor: "+text+"}\n").Records.KeepFor.Duration; got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	for _, text := range []string{"d", "180", "180days", "180 d", "9999999d"} {
		if _, err := Parse([]byte(good+"records: {keepFor: "+text+"}\n"), stubRegistry()); err == nil {
			t.Errorf("%s: got no error, want one", text)
		}
	}
}
