package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/controller/inspect"
)

// viewFlags are those of all commands that show something of the cluster.
type viewFlags struct {
	access
	output string
	forms  []string
}

// exits is the end of the help of those commands.
const exits = `

Exit status: 0 on success; 1 if the cluster could not be queried.`

func (f *viewFlags) add(cmd *cobra.Command, forms ...string) {
	f.access.add(cmd.Flags())
	f.forms = forms
	addOutput(cmd, &f.output, forms)
}

// addOutput registers --output. The first format is the default.
func addOutput(cmd *cobra.Command, output *string, forms []string) {
	cmd.Flags().StringVarP(output, "output", "o", forms[0], "output format: "+strings.Join(forms, ", "))
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

// tables are the forms of a view that is a table for people.
var tables = []string{"table", "json", "yaml"}

// texts are the formats of a command whose default output is plain text.
var texts = []string{"text", "json", "yaml"}

func (f *viewFlags) validate() error { return validOutput(f.output, f.forms) }

func validOutput(output string, forms []string) error {
	if !slices.Contains(forms, output) {
		return fmt.Errorf("--output: unknown format %q; use one of %s", output, strings.Join(forms, ", "))
	}
	return nil
}

// structured reports whether an output format is meant for programs.
func structured(output string) bool { return output == "json" || output == "yaml" }

// writeData writes data in a structured format.
func writeData(out io.Writer, output string, data any) error {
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

// show writes a view in the form that was asked for.
func (f *viewFlags) show(out io.Writer, page inspect.Page, data any) error {
	var text []byte
	var err error
	switch f.output {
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
		text = []byte(page.Text(styleOf(out)))
	}
	if err != nil {
		return err
	}
	_, err = out.Write(text)
	return err
}

// Columns that are used where there is no terminal, and on one that is very wide or narrow.
const (
	fewestColumns = 60
	columns       = 100
	mostColumns   = 160
)

// terminal gives the descriptor of a terminal.
func terminal(w io.Writer) (int, bool) {
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return 0, false
	}
	return int(f.Fd()), true
}

// styleOf has colours only on a terminal, and not where NO_COLOR is set (no-color.org).
func styleOf(out io.Writer) inspect.Style {
	fd, is := terminal(out)
	if !is {
		return inspect.Style{Width: columns}
	}
	s := inspect.Style{Width: columns, Colour: os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"}
	if width, _, err := term.GetSize(fd); err == nil && width > 0 {
		s.Width = min(max(width, fewestColumns), mostColumns)
	}
	return s
}

// remark writes a message that is no wider than the tables; its further lines are indented. Words stay whole, so that
// paths and fingerprints can be copied.
func remark(out io.Writer, format string, args ...any) {
	text := printable(fmt.Sprintf(format, args...))
	indent := text[:len(text)-len(strings.TrimLeft(text, " "))] + "    "
	width := styleOf(out).Width
	line := ""
	for word := range strings.SplitAfterSeq(text, " ") {
		if utf8.RuneCountInString(line+strings.TrimSpace(word)) > width && strings.TrimSpace(line) != "" {
			fmt.Fprintln(out, strings.TrimRight(line, " "))
			line = indent
		}
		line += word
	}
	fmt.Fprintln(out, line)
}

// waiting tells a person at a terminal what is waited for, once that takes a second. What
// it gives ends it.
func waiting(errs io.Writer, what string) (end func()) {
	if _, is := terminal(errs); !is {
		return func() {}
	}
	stop := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		begin := time.Now()
		tick := time.NewTicker(time.Second)
		shown := false
		defer tick.Stop()
		for {
			select {
			case <-stop:
				if shown {
					_, _ = fmt.Fprint(errs, "\r\x1b[K")
				}
				return
			case <-tick.C:
				shown = true
				_, _ = fmt.Fprintf(errs, "\r\x1b[K%s ... %s", what, time.Since(begin).Round(time.Second))
			}
		}
	}()
	return func() { close(stop); <-ended }
}
