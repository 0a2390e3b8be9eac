package main

import (
	"errors"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
)

// jsonError is what -o json gives in the place of a result. Its form is stable: fields are added, never renamed.
type jsonError struct {
	Error string `json:"error"`
	// Problems are those of a configuration that is not valid.
	Problems []configProblem `json:"problems,omitempty"`
}

type configProblem struct {
	Line    int    `json:"line,omitempty"`
	Path    string `json:"path,omitempty"`
	Message string `json:"message"`
}

// setArgs hands the command line over. Its flags are read up to the first wrong one, and --output counts behind that, too.
func setArgs(root *cobra.Command, args []string) {
	root.SetArgs(args)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if output := cmd.Flags().Lookup("output"); output != nil {
			outputOnly := pflag.NewFlagSet("", pflag.ContinueOnError)
			outputOnly.ParseErrorsAllowlist.UnknownFlags = true
			outputOnly.SetOutput(io.Discard)
			outputOnly.AddFlag(output)
			_ = outputOnly.Parse(args) // the first error is told
		}
		return err
	})
}

// writeJSONError gives an error as JSON where that was asked for and nothing was printed: a command that ends with an exit status
// outputOnly has printed its result.
func writeJSONError(ran *cobra.Command, err error) {
	format := ran.Flags().Lookup("output")
	_, printed := err.(cli.ExitStatus) //nolint:errorlint // one that is wrapped has a message, which was not printed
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
	_ = cli.WriteData(ran.OutOrStdout(), "json", f) // the exit status tells, too
}
