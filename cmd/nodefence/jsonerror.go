package main

import (
	"errors"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
)

// jsonError is the output of -o json when a command fails. Its fields are stable: add new ones, but
// never rename any.
type jsonError struct {
	Error string `json:"error"`
	// Problems is set for an invalid configuration.
	Problems []configProblem `json:"problems,omitempty"`
}

type configProblem struct {
	Line    int    `json:"line,omitempty"`
	Path    string `json:"path,omitempty"`
	Message string `json:"message"`
}

// setArgs sets the command line. Parsing stops at the first invalid flag, so the error handler
// looks for --output again.
func setArgs(root *cobra.Command, args []string) {
	root.SetArgs(args)
	suggestOnlySynonym(root, args)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if output := cmd.Flags().Lookup("output"); output != nil {
			outputOnly := pflag.NewFlagSet("", pflag.ContinueOnError)
			outputOnly.ParseErrorsAllowlist.UnknownFlags = true
			outputOnly.SetOutput(io.Discard)
			outputOnly.AddFlag(output)
			_ = outputOnly.Parse(args) // only the first error is reported
		}
		return err
	})
}

// writeJSONError writes err as JSON if -o json was given. It skips a bare exit status, because that
// command has already printed its result.
func writeJSONError(ran *cobra.Command, err error) {
	format := ran.Flags().Lookup("output")
	_, printed := err.(cli.ExitStatus) //nolint:errorlint // a wrapped status has a message that is not in the JSON output yet
	if err == nil || printed || format == nil || format.Value.String() != "json" {
		return
	}
	f := jsonError{Error: cli.PrintableLines(err.Error())}
	var invalid *config.Error
	if errors.As(err, &invalid) {
		for _, p := range invalid.Problems {
			f.Problems = append(f.Problems, configProblem{Line: p.Line, Path: p.Path, Message: p.Message})
		}
	}
	_ = cli.WriteData(ran.OutOrStdout(), "json", f) // the exit status still reports the failure
}
