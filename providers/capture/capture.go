// Package capture keeps what a machine's endpoint has answered to one reading, so that it can be
// read again without the machine: by whoever looks into a report, and by a test.
//
// What lives here: the file (this one), the endpoint that plays it (play.go and the servers), and
// what is taken out before a file leaves its owner (anonymous.go).
//
// What must not live here: any understanding of what an endpoint says. The driver itself reads
// what is played.
package capture

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/textfile"
)

// maxFile bounds a capture: a whole reading has some tens of kilobytes.
const maxFile = 16 << 20

// Capture is one reading of one machine: what was asked and answered. Names, addresses, serial
// numbers and passwords in it are made up.
type Capture struct {
	// What says in a sentence what is special about it.
	What string `json:"what,omitempty"`
	// Seen says what has answered, as far as it tells.
	Seen *Seen `json:"seen,omitempty"`
	// Source is where it comes from, if not from nodefence capture, and Licence what it is under.
	Source  string `json:"source,omitempty"`
	Licence string `json:"licence,omitempty"`
	// Over names a file in the same folder whose answers count where this one has none.
	Over string `json:"over,omitempty"`
	// Driver and Options are those that the machine was read with.
	Driver  string          `json:"driver,omitempty"`
	Options json.RawMessage `json:"options,omitempty"`
	// Expected is the identity that the Node's machine must have, System its machine.system.
	Expected *Expected `json:"expected,omitempty"`
	System   string    `json:"system,omitempty"`
	// Answers are by question: "GET /redfish/v1/Systems/1", or a command of IPMI. A question that was
	// asked twice has its last answer.
	Answers map[string]Answer `json:"answers,omitempty"`
	// Right is what has to be concluded, which a person has verified.
	Right *Right `json:"right,omitempty"`
}

// Seen is a machine's make.
type Seen struct {
	Vendor   string `json:"vendor"`
	Model    string `json:"model,omitempty"`
	Firmware string `json:"firmware,omitempty"`
}

// Expected is an identity as the configuration writes it.
type Expected struct {
	UUID   string `json:"uuid,omitempty"`
	Serial string `json:"serial,omitempty"`
}

// Answer is one answer.
type Answer struct {
	// Status is HTTP's; 200 when it is not given.
	Status int               `json:"status,omitempty"`
	Header map[string]string `json:"header,omitempty"`
	// Body is the answer when it is JSON, and Text when it is not: for IPMI the completion code and
	// the data, as hexadecimal bytes.
	Body json.RawMessage `json:"body,omitempty"`
	Text string          `json:"text,omitempty"`
	// Needs are headers without which the answer is 428.
	Needs map[string]string `json:"needs,omitempty"`
	// Silent: there was none.
	Silent bool `json:"silent,omitempty"`
	// Milliseconds is how long it took. It is not played.
	Milliseconds int64 `json:"milliseconds,omitempty"`
}

// Right is what has to be concluded from a capture.
type Right struct {
	Power    fencing.PowerState    `json:"power"`
	Identity fencing.IdentityMatch `json:"identity"`
	Failure  fencing.FailureKind   `json:"failure,omitempty"`
	// Conflict: a second witness says otherwise.
	Conflict bool `json:"conflict,omitempty"`
	// Says is a part of the message, such as the setting that it has to name.
	Says string `json:"says,omitempty"`
	// Command is a question that a power-off must ask.
	Command string `json:"command,omitempty"`
}

// Load reads a file, and those that it lies over; - is the standard input.
func Load(name string) (*Capture, error) {
	const most = 4 // files, each over the next
	var c *Capture
	for range most {
		under, err := read(name)
		if err != nil {
			return nil, err
		}
		if c == nil {
			c = under
		} else {
			c.fill(under)
		}
		if under.Over == "" {
			c.Over = ""
			return c, nil
		}
		if under.Over != filepath.Base(under.Over) {
			return nil, fmt.Errorf("%s: \"over\" must name a file in the same directory", name)
		}
		name = filepath.Join(filepath.Dir(name), under.Over)
	}
	return nil, fmt.Errorf("%s: the chain of \"over\" references has more than %d files", name, most)
}

// stdin is the name that stands for the standard input.
const stdin = "-"

func read(name string) (*Capture, error) {
	var b []byte
	var err error
	if name == stdin {
		b, err = textfile.ReadFrom(os.Stdin, maxFile)
	} else {
		b, err = textfile.Read(name, maxFile)
	}
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	c := &Capture{}
	if err := d.Decode(c); err != nil {
		return nil, fmt.Errorf("%s: is not a capture file: %w", name, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("%s: unexpected data after the capture", name)
	}
	return c, nil
}

// fill takes from another capture what c does not say.
func (c *Capture) fill(under *Capture) {
	if c.Driver == "" {
		c.Driver = under.Driver
	}
	if c.Options == nil {
		c.Options = under.Options
	}
	if c.Expected == nil {
		c.Expected = under.Expected
	}
	if c.System == "" {
		c.System = under.System
	}
	if c.Right == nil {
		c.Right = under.Right
	}
	if c.Answers == nil {
		c.Answers = map[string]Answer{}
	}
	for question, a := range under.Answers {
		if _, ok := c.Answers[question]; !ok {
			c.Answers[question] = a
		}
	}
}
