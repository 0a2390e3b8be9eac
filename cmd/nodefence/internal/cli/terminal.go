package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// TerminalInput returns in if it is a terminal, and nil otherwise. Piped input may be meant for a
// different prompt.
func TerminalInput(in io.Reader) io.Reader {
	if f, ok := in.(*os.File); ok {
		if _, is := Terminal(f); is {
			return in
		}
	}
	return nil
}

// Output widths: the bounds for a terminal, and the default without one.
const (
	minColumns     = 60
	DefaultColumns = 100
	maxColumns     = 160
)

// Terminal returns the file descriptor of w, and reports whether w is a terminal.
func Terminal(w io.Writer) (int, bool) {
	switch wrapped := w.(type) {
	case clusterWriter:
		return Terminal(wrapped.Writer)
	case interruptibleWriter:
		return Terminal(wrapped.Writer)
	}
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return 0, false
	}
	return int(f.Fd()), true
}

// StyleOf returns the width and colour setting for out. Only a terminal gets colours, unless
// NO_COLOR is set (no-color.org).
func StyleOf(out io.Writer) document.Style {
	fd, is := Terminal(out)
	if !is {
		return document.Style{Width: DefaultColumns}
	}
	s := document.Style{Width: DefaultColumns, Colour: os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"}
	if width, _, err := term.GetSize(fd); err == nil && width > 0 {
		s.Width = min(max(width, minColumns), maxColumns)
	}
	return s
}

// PrintWrapped prints a message at the width of the tables, and indents continuation lines. It
// never splits a word or a command that selects a cluster, so that they can be copied.
func PrintWrapped(out io.Writer, format string, args ...any) {
	text := Printable(ClusterOf(out).AddFlags(fmt.Sprintf(format, args...)))
	indent := text[:len(text)-len(strings.TrimLeft(text, " "))] + "    "
	width := StyleOf(out).Width
	for utf8.RuneCountInString(text) > width {
		before, command, after := cmdline.Cut(text)
		if command == "" {
			break
		}
		if before != "" {
			printWords(out, before, indent, width)
		}
		fmt.Fprintln(out, indent+command)
		if after == "" {
			return
		}
		text = indent + after
	}
	printWords(out, text, indent, width)
}

func printWords(out io.Writer, text, indent string, width int) {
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

// ShowWaiting shows a timer on a terminal, starting after one second, except during a login. Call end to remove it.
func ShowWaiting(errs io.Writer, what string) (end func()) {
	if _, is := Terminal(errs); !is {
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
				if LoggingIn() {
					continue
				}
				shown = true
				_, _ = fmt.Fprintf(errs, "\r\x1b[K%s ... %s", what, time.Since(begin).Round(time.Second))
			}
		}
	}()
	return func() { close(stop); <-ended }
}
