package proxmox

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// options is empty, so that any option is rejected.
type options struct{}

func parseOptions(raw json.RawMessage) (o options, err error) {
	return o, providers.DecodeOptions(raw, &o)
}

// apiPort is the default port (https://pve.proxmox.com/wiki/Proxmox_VE_API).
const apiPort = "8006"

// parseAddress returns the host:port of Machine.Address.
func parseAddress(address string) (string, error) {
	return providers.ServerAddress(address, apiPort, "Proxmox VE", "pve-1.example.com")
}

// selector identifies a virtual machine. Exactly one field is set.
type selector struct {
	vmid int
	name string
	uuid string
}

var (
	vmidForm = regexp.MustCompile(`^[1-9][0-9]{2,8}$`)
	uuidForm = regexp.MustCompile(`^[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}$`)
	nameForm = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$`)
)

// parseSystem parses Machine.System: a VM ID, a name, a UUID, or a provider ID
// (proxmox://REGION/VMID or proxmox://UUID). The default is the Node's UUID.
func parseSystem(system, nodeUUID string) (selector, error) {
	if id, ok := strings.CutPrefix(system, "proxmox://"); ok {
		system = id[strings.LastIndexByte(id, '/')+1:]
		if !vmidForm.MatchString(system) && !uuidForm.MatchString(system) {
			return selector{}, errors.New("`system` begins with proxmox://, but contains neither a VM ID nor a UUID")
		}
	}
	switch {
	case system == "" && !fencing.UsableUUID(nodeUUID):
		return selector{}, errors.New("cannot identify the virtual machine: the Node has no unique system UUID, and the machine's `system` is not set")
	case system == "":
		return selector{uuid: nodeUUID}, nil
	case vmidForm.MatchString(system):
		vmid, err := strconv.Atoi(system)
		return selector{vmid: vmid}, err
	case uuidForm.MatchString(system):
		return selector{uuid: system}, nil
	case nameForm.MatchString(system):
		return selector{name: system}, nil
	}
	return selector{}, errors.New("`system` must be the VM ID, name or UUID of a virtual machine")
}

func (s selector) String() string {
	switch {
	case s.vmid != 0:
		return fmt.Sprintf("the VM ID %d", s.vmid)
	case s.name != "":
		return fmt.Sprintf("the name %q", s.name)
	}
	return "the UUID " + s.uuid
}
