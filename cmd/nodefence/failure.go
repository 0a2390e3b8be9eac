package main

import (
	"errors"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/nodefence/nodefence/config"
)

// told is a finding that people have read on the standard error already. Programs have not.
type told struct{ error }

// Unwrap gives the exit status, and the cause.
func (t told) Unwrap() []error { return []error{exitStatus(exitFindings), t.error} }

// failure is what -o json gives in the place of a result. Its form is stable: fields are added, never renamed.
type failure struct {
	Error string `json:"error"`
	// Problems are those of a configuration that is not valid.
	Problems []problem `json:"problems,omitempty"`
}

type problem struct {
	Line    int    `json:"line,omitempty"`
	Path    string `json:"path,omitempty"`
	Message string `json:"message"`
}

// give hands the command line over. Its flags are read up to the first wrong one, and --output counts behind that, too.
func give(root *cobra.Command, args []string) {
	root.SetArgs(args)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if output := cmd.Flags().Lookup("output"); output != nil {
			alone := pflag.NewFlagSet("", pflag.ContinueOnError)
			alone.ParseErrorsAllowlist.UnknownFlags = true
			alone.SetOutput(io.Discard)
			alone.AddFlag(output)
			_ = alone.Parse(args) // the first error is told
		}
		return err
	})
}

// tellPrograms gives an error as JSON where that was asked for and nothing was printed: a command that ends with an exit status
// alone has printed its result.
func tellPrograms(ran *cobra.Command, err error) {
	format := ran.Flags().Lookup("output")
	_, silent := err.(exitStatus) //nolint:errorlint // one that is wrapped has a message, which was not printed
	if err == nil || silent || format == nil || format.Value.String() != "json" {
		return
	}
	f := failure{Error: printableLines(err.Error())}
	var invalid *config.Error
	if errors.As(err, &invalid) {
		for _, p := range invalid.Problems {
			f.Problems = append(f.Problems, problem{Line: p.Line, Path: p.Path, Message: p.Message})
		}
	}
	_ = writeData(ran.OutOrStdout(), "json", f) // the exit status tells, too
}
