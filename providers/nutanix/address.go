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
func (s selector) filter() string {
	if s.name != "" {
		return "name eq '" + strings.ReplaceAll(s.name, "'", "''") + "'"
	}
	swapped := s.id
	slices.Reverse(swapped[0:4])
	slices.Reverse(swapped[4:6])
	slices.Reverse(swapped[6:8])
	return fmt.Sprintf("extId eq '%s' or extId eq '%s'", s.id, swapped)
}

// matches returns the selected machines. It does not rely on the server's filtering.
func (s selector) matches(all []vm) []vm {
	return slices.DeleteFunc(slices.Clone(all), func(v vm) bool {
		if s.name != "" {
			return v.Name != s.name
		}
		return !fencing.SameUUID(v.ID, s.id.String())
	})
}

func (s selector) String() string {
	if s.name != "" {
		return fmt.Sprintf("the name %q", s.name)
	}
	return "the UUID " + s.id.String()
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
