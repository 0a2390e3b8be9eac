package logins

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

type rejectingDriver struct{ providers.Driver }

func (rejectingDriver) Read(context.Context, providers.Machine) fencing.Reading {
	return fencing.Reading{Failure: fencing.Failure{Kind: fencing.Unauthorized}}
}

// The periodic check alerts after two failures, so the second must be a new login. Further ones could lock the account.
func TestRejectedTrialIsRepeatedOnceAndThenPauses(t *testing.T) {
	var minute int
	var logins []int
	now := func() time.Time { return time.Unix(1e9+60*int64(minute), 0) }
	trials := NewTrials(providers.Settings{Now: now}, func(providers.Settings) (providers.Driver, error) {
		logins = append(logins, minute)
		return rejectingDriver{}, nil
	})
	for minute = 10; minute < 25; minute++ {
		if err := trials.Check(t.Context(), "api", providers.Machine{}); providers.KindOf(err) != fencing.Unauthorized {
			t.Errorf("minute %d: got %v, want a rejection", minute, err)
		}
	}
	if want := []int{10, 11, 17, 23}; !slices.Equal(logins, want) {
		t.Errorf("got logins in the minutes %v, want %v", logins, want)
	}
}
