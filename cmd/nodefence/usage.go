package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// usageError returns an error that states the problem, followed by the usage line of the command.
func usageError(cmd *cobra.Command, format string, args ...any) error {
	return fmt.Errorf("%s\nUsage: %s\nRun '%s --help' for examples", fmt.Sprintf(format, args...), cmd.UseLine(), cmd.CommandPath())
}

// noArgs rejects any argument.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usageError(cmd, "unexpected argument %q", args[0])
	}
	return nil
}

// optionalArg accepts at most one argument.
func optionalArg(cmd *cobra.Command, args []string) error {
	return noArgs(cmd, args[min(1, len(args)):])
}

// oneArg requires exactly one argument. If it is missing, the error names it as the usage line does.
func oneArg(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usageError(cmd, "missing argument %s", strings.Fields(cmd.Use)[1])
	}
	return noArgs(cmd, args[1:])
}

// acceptDays makes every duration flag of a command accept days, such as 7d or 1d12h.
func acceptDays(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = durationWithDays{f.Value}
		if f.DefValue == "0s" {
			f.DefValue = "0" // pflag omits only this spelling of a zero default for types other than its own
		}
	})
}

// durationWithDays is a duration flag that also accepts a leading number of days. A day is 24 hours.
type durationWithDays struct{ pflag.Value }

var leadingDays = regexp.MustCompile(`^([+-]?\d+(?:\.\d+)?)d((?:\d.*)?)$`)

var errNoDuration = errors.New("expected a duration such as 30s, 15m, 2h or 7d")

// Set parses the duration.
func (d durationWithDays) Set(text string) error {
	if m := leadingDays.FindStringSubmatch(text); m != nil {
		days, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return errNoDuration
		}
		text = strconv.FormatFloat(24*days, 'f', -1, 64) + "h" + m[2]
	}
	if d.Value.Set(text) != nil {
		return errNoDuration
	}
	return nil
}
