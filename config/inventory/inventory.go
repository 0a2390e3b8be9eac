// Package inventory reads lists of machines as people keep them: tables saved by a spreadsheet, exports of NetBox and
// Ansible, and plain lists of addresses.
//
// What lives here: which words of a list mean what. What must not: the network. Nobody is asked whether a list is
// right.
package inventory

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"github.com/nodefence/nodefence/providers/textfile"
)

const (
	// MaxSize bounds a file, in bytes.
	MaxSize = 32 << 20
	// MaxMachines bounds a list.
	MaxMachines = 10000
)

// Machine is what a list says of one machine. What it does not say is empty.
type Machine struct {
	// Place is where it says so: the file, and the line, row or host.
	Place string
	// Node is the name of the host, as it is written there.
	Node string
	// Address is that of the BMC, or of the hypervisor: a host, host:port, or a URL where the driver takes one.
	Address string
	// System is the path of the ComputerSystem, where a URL has named one.
	System string
	// Driver speaks to the machine, if the list says so.
	Driver string
	// IPMI is set where the list says that the BMC speaks it, beside whatever else.
	IPMI bool
	// Account is the name by which the account is known, and User the one by which it logs in.
	Account, User string
	// UUID and Serial are the machine's own.
	UUID, Serial string
	// Model is the vendor and the model.
	Model string
	// Guessed is set where the address only lies in a range: there may be nobody.
	Guessed bool
}

// List is one inventory.
type List struct {
	Machines []Machine
	// Notes say what was passed over, or taken in a way that somebody should know of. They hold no secrets.
	Notes []string

	unsaid int // notes beyond what people read
}

func (l *List) note(format string, args ...any) {
	const most = 20
	if len(l.Notes) >= most {
		l.unsaid++
		return
	}
	l.Notes = append(l.Notes, fmt.Sprintf(format, args...))
}

var (
	zipped    = []byte("PK\x03\x04")
	oldOffice = []byte("\xd0\xcf\x11\xe0")
	// iniSection and iniHost are lines of an Ansible inventory in its own form.
	iniSection = regexp.MustCompile(`(?m)^\s*\[[\w.:\- ]+\]\s*([#;].*)?$`)
	iniHost    = regexp.MustCompile(`(?m)^\s*[\w.\-\[\]:]+(\s+\w+=("[^"]*"|'[^']*'|\S*))+\s*(#.*)?$`)
	// yamlMapping is the first line of what is neither a table nor a list of addresses.
	yamlMapping = regexp.MustCompile(`\A(\s*(#.*)?\n)*(---\s*(#.*)?\n(\s*(#.*)?\n)*)?\s*(- )?["']?[\w.\-]+["']?:(\s|\z)`)
)

// Read reads a list. The name is that of the file, for the places. The error says what to do with a file that is
// none.
func Read(name string, data []byte) (List, error) {
	if len(data) > MaxSize {
		return List{}, fmt.Errorf("%s has more than %d bytes", name, MaxSize)
	}
	l, err := read(name, data)
	if err != nil {
		return List{}, fmt.Errorf("%s: %w", name, err)
	}
	if len(l.Machines) > MaxMachines {
		return List{}, fmt.Errorf("%s: has %d machines, but the limit is %d; list only the machines of this cluster", name, len(l.Machines), MaxMachines)
	}
	if l.unsaid > 0 {
		l.Notes = append(l.Notes, fmt.Sprintf("%s: and %d more like these", name, l.unsaid))
	}
	if len(l.Machines) == 0 {
		return List{}, fmt.Errorf("%s: %w%s", name, errNothing, firstNote(l))
	}
	return l, nil
}

// errNothing is the cause when a file names no machine.
var errNothing = errors.New(`lists no machines; a table needs a header row with columns such as "BMC address" and "hostname", and a plain list needs one address per line`)

func firstNote(l List) string {
	if len(l.Notes) == 0 {
		return ""
	}
	return "; " + l.Notes[0]
}

func read(name string, data []byte) (List, error) {
	switch {
	case bytes.HasPrefix(data, zipped):
		return readWorkbook(name, data)
	case bytes.HasPrefix(data, oldOffice):
		return List{}, errors.New("is an old-format or password-protected Excel workbook; save it as .xlsx without a password, or as CSV")
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return List{}, err
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return List{}, errors.New("is neither text nor a workbook; save it as CSV or .xlsx")
	}
	text = bytes.ToValidUTF8(text, []byte("?")) // names of hosts and addresses have none of what is lost
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	begin := bytes.TrimSpace(text)
	switch {
	case len(begin) == 0:
		return List{}, errors.New("is empty")
	case json.Valid(begin) && (begin[0] == '{' || begin[0] == '['):
		return readJSON(name, begin)
	case begin[0] == '<': // many tools call that .xls
		return List{}, errors.New("is a web page; open it in a spreadsheet and save it as .xlsx or CSV")
	case begin[0] == '{':
		return List{}, fmt.Errorf("invalid JSON: %w", json.Unmarshal(begin, new(any)))
	case iniSection.Match(text), iniHost.Match(text):
		return readINI(name, text)
	case yamlMapping.Match(text):
		return readYAML(name, text)
	}
	return readTable(name, string(text)), nil
}
