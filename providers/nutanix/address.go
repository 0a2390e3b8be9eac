package nutanix

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// scheme is the provider ID prefix of Nutanix's cloud controller, Cluster API and OpenShift.
const scheme = "nutanix://"

// maxNameLength is the API's limit for a virtual machine's name, in characters.
const maxNameLength = 80

var uuidForm = regexp.MustCompile(`^[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}$`)

func parseAddress(address string) (string, error) {
	return providers.ServerAddress(address, "9440", "Prism Central", "prism.example.com")
}

func checkAddress(address string) error {
	_, err := parseAddress(address)
	return err
}

// selector identifies a virtual machine by UUID or by name.
type selector struct {
	id   uuid.UUID
	name string
}

// parseSystem parses Machine.System: a provider ID, a UUID or a name.
func parseSystem(system string) (selector, error) {
	id := strings.TrimPrefix(system, scheme)
	switch {
	case uuidForm.MatchString(id):
		parsed, err := uuid.Parse(id)
		return selector{id: parsed}, err
	case system == "":
		return selector{}, errors.New("cannot identify the virtual machine: the Node has no provider ID or system UUID, and the machine's `system` is not set")
	case strings.Contains(system, "://"), len([]rune(system)) > maxNameLength:
		return selector{}, errors.New("`system` must be nutanix://UUID, or the UUID or name of a virtual machine")
	}
	return selector{name: system}, nil
}

// filter returns the OData filter for the machine. Some guests see their UUID with the first three
// fields byte-swapped.
func (w selector) filter() string {
	if w.name != "" {
		return "name eq '" + strings.ReplaceAll(w.name, "'", "''") + "'"
	}
	swapped := w.id
	slices.Reverse(swapped[0:4])
	slices.Reverse(swapped[4:6])
	slices.Reverse(swapped[6:8])
	return fmt.Sprintf("extId eq '%s' or extId eq '%s'", w.id, swapped)
}

// matches returns the selected machines. It does not rely on the server's filtering.
func (w selector) matches(all []vm) []vm {
	return slices.DeleteFunc(slices.Clone(all), func(v vm) bool {
		if w.name != "" {
			return v.Name != w.name
		}
		return !fencing.SameUUID(v.ID, w.id.String())
	})
}

func (w selector) String() string {
	if w.name != "" {
		return fmt.Sprintf("the name %q", w.name)
	}
	return "the UUID " + w.id.String()
}

// locate validates the machine's address, selector and credentials.
func locate(m providers.Machine) (access, selector, error) {
	host, err := parseAddress(m.Address)
	var w selector
	if err == nil {
		w, err = parseSystem(cmp.Or(m.System, m.Expected.InstanceID, m.Expected.UUID))
	}
	switch {
	case err != nil:
		return access{}, w, providers.Problemf(fencing.Misconfigured, "%v", err)
	case m.Credentials.Username == "", m.Credentials.Password == "":
		return access{}, w, providers.Problemf(fencing.Misconfigured, "the credentials are missing the username or the password; for an API key, the username is %s", keyHeader)
	}
	return access{host: host, creds: m.Credentials, pins: m.Pins()}, w, nil
}
