package labfixture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
)

// slack is generous, because it only has to catch a call that ignores its deadline.
const slack = 10 * time.Second

// checkedCall calls a driver's method with a deadline. It checks that the call returns in time, and that
// no printed form of its result contains "cAnArY", which marks the tests' passwords.
func checkedCall[T any](t testing.TB, timeout time.Duration, m providers.Machine, method func(context.Context, providers.Machine) T) T {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	began := time.Now()
	result := method(ctx, m)
	if took := time.Since(began); took > timeout+slack {
		t.Errorf("the call took %v, want at most %v", took, timeout)
	}
	encoded, _ := json.Marshal(result) // a result that cannot be encoded reveals nothing
	text := fmt.Sprintf("%v %+v %#v %s", result, result, result, encoded)
	for err, _ := any(result).(error); err != nil; err = errors.Unwrap(err) {
		text += fmt.Sprintf(" %v %+v %#v", err, err, err)
	}
	if strings.Contains(text, "cAnArY") {
		t.Errorf("the result contains a password: %s", text)
	}
	return result
}
