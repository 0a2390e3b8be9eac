package scenario

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
)

// separator separates a step's commands from its transcript.
const separator = "----"

// Step is a group of commands with their recorded transcript.
type Step struct {
	// Comment is the text before the commands, including the # signs.
	Comment string
	// Commands has one command per line.
	Commands string
	// Recorded is the transcript in the file.
	Recorded string
}

// maxLine is the length limit of a line, in bytes. Saved decisions are the longest lines, at about
// 200 bytes per waiting case.
const maxLine = 8 << 20

// blanks are ignored at the end of a line, where editors and mail programs add them.
const blanks = " \t"

// Parse reads a scenario file. Each step has commands, "----", a transcript and an empty line.
// Errors include the line number.
func Parse(r io.Reader) ([]Step, error) {
	var steps []Step
	var comment, commands, transcript strings.Builder
	recorded := false
	flush := func() {
		if commands.Len() > 0 {
			steps = append(steps, Step{comment.String(), commands.String(), transcript.String()})
			comment.Reset()
			commands.Reset()
			transcript.Reset()
		}
		recorded = false
	}
	lines := bufio.NewScanner(r)
	at := 0
	lines.Buffer(nil, maxLine)
	for ; lines.Scan(); at++ {
		line := strings.TrimRight(lines.Text(), blanks)
		into := &commands
		switch {
		case line == "" && recorded:
			flush()
			continue
		case line == separator && commands.Len() == 0:
			return nil, fmt.Errorf("line %d: the transcript has no commands before it", at+1)
		case line == separator && !recorded:
			recorded = true
			continue
		case recorded:
			into = &transcript
		case strings.HasPrefix(line, "#") && commands.Len() == 0:
			into = &comment
		case line == "":
			continue
		}
		into.WriteString(line)
		into.WriteByte('\n')
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) {
		return nil, fmt.Errorf("line %d is longer than %d bytes", at+1, maxLine)
	} else if err != nil {
		return nil, fmt.Errorf("after line %d: %w", at, err)
	}
	if commands.Len() > 0 && !recorded {
		return nil, fmt.Errorf("line %d: the last commands are not followed by %s", at, separator)
	}
	flush()
	return steps, nil
}

// trimmed removes trailing blanks from each line, as Parse does.
func trimmed(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], blanks)
	}
	return strings.Join(lines, "\n")
}

// Run runs a scenario and writes it to out with the new transcript. It reports whether that matches
// the recorded one.
func Run(r io.Reader, out io.Writer) (same bool, err error) {
	steps, err := Parse(r)
	if err != nil {
		return false, err
	}
	w := New()
	same = true
	for i, s := range steps {
		got, err := w.Exec(s.Commands)
		if err != nil {
			return false, fmt.Errorf("step %d: %w", i+1, err)
		}
		same = same && trimmed(got) == s.Recorded
		if _, err := fmt.Fprintf(out, "%s%s%s\n%s\n", s.Comment, s.Commands, separator, got); err != nil {
			return false, err
		}
	}
	return same, nil
}
