package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/controller/inspect"
)

// ViewFlags are those of all commands that show something of the cluster.
type ViewFlags struct {
	Access
	Output  string
	formats []string
}

// ViewExitHelp is the end of the help of those commands.
const ViewExitHelp = `

Exit status: 0 on success; 1 if the cluster could not be queried.`

func (f *ViewFlags) AddFlags(cmd *cobra.Command, forms ...string) {
	f.Access.AddFlags(cmd.Flags())
	f.formats = forms
	AddOutputFlag(cmd, &f.Output, forms)
}

// AddOutputFlag registers --output. The first format is the default.
func AddOutputFlag(cmd *cobra.Command, output *string, forms []string) {
	cmd.Flags().StringVarP(output, "output", "o", forms[0], "output format: "+strings.Join(forms, ", "))
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

// TableFormats are the forms of a view that is a table for people.
var TableFormats = []string{"table", "json", "yaml"}

// TextFormats are the formats of a command whose default output is plain text.
var TextFormats = []string{"text", "json", "yaml"}

func (f *ViewFlags) Validate() error { return ValidateOutput(f.Output, f.formats) }

func ValidateOutput(output string, forms []string) error {
	if !slices.Contains(forms, output) {
		return fmt.Errorf("--output: unknown format %q; use one of %s", output, strings.Join(forms, ", "))
	}
	return nil
}

// IsStructured reports whether an output format is meant for programs.
func IsStructured(output string) bool { return output == "json" || output == "yaml" }

// WriteData writes data in a structured format.
func WriteData(out io.Writer, output string, data any) error {
	if output == "yaml" {
		text, err := yaml.Marshal(data)
		if err == nil {
			_, err = out.Write(text)
		}
		return err
	}
	enc := json.NewEncoder(out)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false) // remedies contain && and are meant to be copied
	return enc.Encode(data)
}

// Show writes a view in the form that was asked for.
func (f *ViewFlags) Show(out io.Writer, page inspect.Page, data any) error {
	var text []byte
	var err error
	switch f.Output {
	case "json":
		text, err = json.MarshalIndent(data, "", "  ")
		text = append(text, '\n')
	case "yaml":
		text, err = yaml.Marshal(data)
	case "markdown":
		text = []byte(page.Markdown())
	case "svg":
		text = []byte(page.SVG())
		if len(text) == 0 {
			err = errors.New("cannot draw the timeline: the case has no start time")
		}
	default:
		text = []byte(page.Text(StyleOf(out)))
	}
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}
