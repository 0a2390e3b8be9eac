// Package inventory reads machine inventories: tables, Ansible inventories, Kubernetes manifests and the exports of
// provisioning tools. It never uses the network.
//
// A file passes through three steps. format.go recognises its format by structure. The format's reader turns it into
// entries, which are rows of titled values (entry.go); title.go says what a title means. resolve.go then makes each entry
// either a Machine or a Skipped.
//
// Inventories often contain passwords. Errors, notes and reasons therefore quote no value, except one that was
// identified as a name or an address.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package inventory

import (
	"fmt"
	"io/fs"
)

const (
	// MaxSize is the maximum size of a file, in bytes.
	MaxSize = 32 << 20
	// MaxMachines is the maximum number of machines in a file.
	MaxMachines = 10000

	maxNotes = 20
)

// Machine is one machine of an inventory. Fields that the inventory omits are empty.
//
// Only Place, Node, Address, System and Driver are safe to print. The other fields are unchecked text from the file.
type Machine struct {
	// Place is the file, and the line, row or entry in it.
	Place string
	// Node is the host name as written.
	Node string
	// GuessedNode replaces Node if only its position in a list without a header suggests that it is a host name. It could
	// be a password, so it may be compared with known names, but not printed.
	GuessedNode string
	// Address is the address of the BMC or hypervisor: a host, host:port, or a URL if the driver takes one.
	Address string
	// System is the path of the Redfish ComputerSystem.
	System string
	// Driver is the driver that the inventory asks for.
	Driver string
	// IPMI is set if the inventory says that the BMC supports IPMI, possibly among other protocols.
	IPMI bool
	// Account is the name of the account to use, and User is its user name.
	Account, User string
	// UUID and Serial identify the machine.
	UUID, Serial string
	// Model is the vendor and the model.
	Model string
	// Guessed is set if the address only comes from a range, so that there may be no machine.
	Guessed bool
}

// List is the content of one inventory. Each of its entries is in either Machines or Skipped.
type List struct {
	Machines []Machine
	// Notes describe input that was ignored or interpreted. They contain no secrets.
	Notes []string
	// Format names the format that was recognised.
	Format string
	// Columns are the columns or keys that supplied values, in the order of their fields.
	Columns []Column
	Skipped []Skipped
}

// Column is a column or key that supplied a field of Machine.
type Column struct {
	// Field is the field's name, as in Reader.Columns.
	Field string `json:"field"`
	// Title describes the column, such as `column "iDRAC"`, `column 3` or `key "bmc.address"`.
	Title string `json:"title"`
}

// Skipped is an entry that yields no machine.
type Skipped struct {
	Place string `json:"place"`
	// Node is the entry's host name, if it has one.
	Node string `json:"node,omitempty"`
	// Reason is a predicate, such as "has no BMC address".
	Reason string `json:"reason"`
}

// String returns the place, the name and the reason.
func (s Skipped) String() string {
	if s.Node == "" {
		return s.Place + ": " + s.Reason
	}
	return s.Place + ": " + s.Node + " " + s.Reason
}

// Reader reads inventories with options.
type Reader struct {
	// Columns override the recognition of titles. Each is FIELD=TITLE, where TITLE is a column's title or number, or a
	// key. An empty TITLE ignores the field. If a field is repeated, an entry uses the first title for which it has a value.
	Columns []string
	// Dir, if set, is the directory of the file. It may hold Ansible's group_vars and host_vars.
	Dir fs.FS
}

// Read reads an inventory. name is the file's name, for messages. If the file is ambiguous or lists no machine, the
// error says how to proceed.
func (rd Reader) Read(name string, data []byte) (List, error) {
	if len(data) > MaxSize {
		return List{}, fmt.Errorf("%s has more than %d bytes", name, MaxSize)
	}
	r, err := newFileReader(name, rd)
	if err != nil {
		return List{}, err
	}
	if err := r.read(data); err != nil {
		return List{}, r.withHypervisorHint(fmt.Errorf("%s: %w", name, err))
	}
	return r.resolve()
}
