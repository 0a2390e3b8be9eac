package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/controller/view/document"
)

// ViewFlags are the flags of the commands that show the state of a cluster.
type ViewFlags struct {
	Access
	Output  string
	formats []string
}

// ViewExitHelp ends the help of the commands that show the state of a cluster.
const ViewExitHelp = `

Exit status: 0 on success; 1 if the cluster could not be queried.`

// AddFlags registers the access flags and --output.
func (f *ViewFlags) AddFlags(cmd *cobra.Command, formats ...string) {
	f.Access.AddFlags(cmd.Flags())
	f.formats = formats
	AddOutputFlag(cmd, &f.Output, formats)
}

// AddOutputFlag registers --output. The first format is the default.
func AddOutputFlag(cmd *cobra.Command, output *string, formats []string) {
	cmd.Flags().StringVarP(output, "output", "o", formats[0], "output format: "+strings.Join(formats, ", "))
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)) // cannot fail: the flag exists
}

// TableFormats are the formats of a command whose default output is a table.
var TableFormats = []string{"table", "json", "yaml"}

// TextFormats are the formats of a command whose default output is plain text.
var TextFormats = []string{"text", "json", "yaml"}

// Validate checks the value of --output.
func (f *ViewFlags) Validate() error { return ValidateOutput(f.Output, f.formats) }

// ValidateOutput returns an error if output is not one of the formats.
func ValidateOutput(output string, formats []string) error {
	if !slices.Contains(formats, output) {
		return fmt.Errorf("--output: unknown format %q; use one of %s", output, strings.Join(formats, ", "))
	}
	return nil
}

// IsStructured reports whether an output format is meant for programs.
func IsStructured(output string) bool { return output == "json" || output == "yaml" }

// WriteData writes data in a structured format.
func WriteData(out io.Writer, output string, data any) error {
	if output == "yaml" {
		return writeYAML(out, data)
	}
	enc := json.NewEncoder(out)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false) // remedies contain && and are meant to be copied
	return enc.Encode(data)
}

// rawInJSON matches the characters that JSON may contain unescaped, but YAML may not.
var rawInJSON = regexp.MustCompile(`[\x{7f}-\x{9f}\x{fffe}\x{ffff}]`)

// writeYAML writes data as YAML. It replaces yaml.Marshal, which fails on a text with a character in rawInJSON.
func writeYAML(out io.Writer, data any) error {
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	escape := func(c []byte) []byte { return fmt.Appendf(nil, `\u%04x`, []rune(string(c))[0]) }
	if text, err = yaml.JSONToYAML(rawInJSON.ReplaceAllFunc(text, escape)); err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}

// Show writes data if the output format is structured, and doc otherwise.
func (f *ViewFlags) Show(out io.Writer, doc document.Document, data any) error {
	var text string
	switch f.Output {
	case "json", "yaml":
		return WriteData(out, f.Output, data)
	case "markdown":
		text = withClusterFlags(out, doc).Markdown()
	case "svg":
		if text = doc.SVG(); text == "" {
			return errors.New("cannot draw the timeline: the case has no start time")
		}
	default:
		text = DocumentText(out, doc)
	}
	_, err := io.WriteString(out, text)
	return err
}

// CreateFile writes data to a new file. It fails if the file exists.
func CreateFile(name string, data []byte, mode os.FileMode) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}
