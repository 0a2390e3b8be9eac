// Package capture records a BMC's responses to one reading and replays them, so that a bug report
// or a test can repeat the reading without the machine.
//
// The package does not derive a power state from the responses. The driver itself reads the replay.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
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

// maxFile limits the size of a capture file. A typical one has tens of kilobytes.
const maxFile = 16 << 20

// Capture holds the requests and responses of one reading. Its names, addresses, serial numbers and
// passwords are substitutes.
type Capture struct {
	// What describes in one sentence what is special about the capture.
	What string `json:"what,omitempty"`
	// Seen identifies the hardware, if known.
	Seen *Seen `json:"seen,omitempty"`
	// Source and Licence credit data that does not come from nodefence capture.
	Source  string `json:"source,omitempty"`
	Licence string `json:"licence,omitempty"`
	// Over names a file in the same directory that supplies the missing responses.
	Over string `json:"over,omitempty"`
	// Driver and Options are the provider settings used for the reading.
	Driver  string          `json:"driver,omitempty"`
	Options json.RawMessage `json:"options,omitempty"`
	// Expected is the machine's expected identity, and System its machine.system.
	Expected *Expected `json:"expected,omitempty"`
	System   string    `json:"system,omitempty"`
	// Answers maps a request, such as "GET /redfish/v1/Systems/1" or an IPMI command, to its last
	// response.
	Answers map[string]Answer `json:"answers,omitempty"`
	// Watch is the report of nodefence capture --watch. A replay ignores it.
	Watch json.RawMessage `json:"watch,omitempty"`
	// Right is the correct result of the reading.
	Right *Want `json:"right,omitempty"`
}

// Seen is a machine's make and model.
type Seen struct {
	Vendor   string `json:"vendor"`
	Model    string `json:"model,omitempty"`
	Firmware string `json:"firmware,omitempty"`
}

// Expected is an identity as written in the configuration.
type Expected struct {
	UUID   string `json:"uuid,omitempty"`
	Serial string `json:"serial,omitempty"`
}

// Answer is one response.
type Answer struct {
	// Status is the HTTP status. The default is 200.
	Status int               `json:"status,omitempty"`
	Header map[string]string `json:"header,omitempty"`
	// Body is a JSON response, and Text any other. For IPMI, Text is the completion code and the
	// data, as hexadecimal bytes.
	Body json.RawMessage `json:"body,omitempty"`
	Text string          `json:"text,omitempty"`
	// Needs lists request headers without which the response is 428.
	Needs map[string]string `json:"needs,omitempty"`
	// Silent is set if there was no response.
	Silent bool `json:"silent,omitempty"`
	// Milliseconds is the response time. A replay ignores it.
	Milliseconds int64 `json:"milliseconds,omitempty"`
}

// Want is the correct result for a capture.
type Want struct {
	Power    fencing.PowerState    `json:"power"`
	Identity fencing.IdentityMatch `json:"identity"`
	Failure  fencing.FailureKind   `json:"failure,omitempty"`
	// Conflict is set if the chassis contradicts the power state.
	Conflict bool `json:"conflict,omitempty"`
	// Says is text that the message must contain.
	Says string `json:"says,omitempty"`
	// Command is a request that a power-off must send.
	Command string `json:"command,omitempty"`
}

// Load reads a capture file and the files that its Over refers to. The name "-" means standard
// input.
func Load(name string) (*Capture, error) {
	const maxFiles = 4 // length of the Over chain
	var c *Capture
	for range maxFiles {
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
	return nil, fmt.Errorf("%s: the chain of \"over\" references has more than %d files", name, maxFiles)
}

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

// fill copies the fields and responses that c lacks from under.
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
	for request, a := range under.Answers {
		if _, ok := c.Answers[request]; !ok {
			c.Answers[request] = a
		}
	}
}
