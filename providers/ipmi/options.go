package ipmi

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// options are a provider entry's options.
type options struct {
	// The UDP port for addresses that do not specify one.
	Port int `json:"port"`
	// The cipher suites to try, in order. 17 and 3 are supported.
	CipherSuites []int `json:"cipherSuites"`
	// The privilege level of sessions that read: User, Operator or Administrator.
	Privilege string `json:"privilege"`
	// The privilege level of sessions that power off: Operator or Administrator.
	PowerOffPrivilege string `json:"powerOffPrivilege"`
	// Do not check whether a machine that reads off is suspended. Use this only if the BMC reports the ACPI state
	// wrongly.
	IgnoreACPIPowerState bool `json:"ignoreACPIPowerState"`
	// Report no identity if Get System GUID fails, instead of the GUID from the login. Use this only if that GUID is not
	// the machine's, as with VirtualBMC.
	IgnoreLoginGUID bool `json:"ignoreLoginGUID"`
	// How long to keep a session open for the next reading, from `0s` (log out after each reading) to `1m`. It must be
	// shorter than the BMC's session timeout.
	KeepSession string `json:"keepSession"`
}

func (o options) keep() time.Duration {
	d, _ := time.ParseDuration(o.KeepSession) // validated by parseOptions
	return d
}

var levels = map[string]types.PrivilegeLevel{
	"User": types.PrivilegeLevelUser, "Operator": types.PrivilegeLevelOperator, "Administrator": types.PrivilegeLevelAdministrator,
}

// parseOptions decodes and validates the options, and fills in the defaults.
func parseOptions(raw json.RawMessage) (options, error) {
	o := options{Port: 623, CipherSuites: []int{17, 3}, Privilege: "User", PowerOffPrivilege: "Operator", KeepSession: "25s"}
	if err := providers.DecodeOptions(raw, &o); err != nil {
		return o, err
	}
	if o.Port < 1 || o.Port > 65535 {
		return o, fmt.Errorf("options.port: %d is not a valid port", o.Port)
	}
	if len(o.CipherSuites) == 0 {
		return o, errors.New("options.cipherSuites: list at least one of 17 and 3")
	}
	for i, id := range o.CipherSuites {
		if _, ok := suites[id]; !ok {
			return o, fmt.Errorf("options.cipherSuites[%d]: %d is not supported; use 17 or 3 (other suites lack integrity protection or encryption)", i, id)
		}
		if slices.Contains(o.CipherSuites[:i], id) {
			return o, fmt.Errorf("options.cipherSuites[%d]: %d is listed twice", i, id)
		}
	}
	if _, ok := levels[o.Privilege]; !ok {
		return o, fmt.Errorf("options.privilege: %q is not one of User, Operator, Administrator", o.Privilege)
	}
	if o.PowerOffPrivilege != "Operator" && o.PowerOffPrivilege != "Administrator" {
		return o, fmt.Errorf("options.powerOffPrivilege: %q is not one of Operator, Administrator", o.PowerOffPrivilege)
	}
	if keep, err := time.ParseDuration(o.KeepSession); err != nil || keep < 0 || keep > time.Minute {
		return o, fmt.Errorf("options.keepSession: %q is not a duration from 0s to 1m, such as 25s", o.KeepSession)
	}
	return o, nil
}

// checkMachine validates m before anything is sent. The limits are those of sections 13.20 and
// 22.30. A longer password would be truncated silently and then rejected.
func checkMachine(m providers.Machine) error {
	const maxName, maxPassword = 16, 20
	c := m.Credentials
	switch {
	case len(c.Username) > maxName:
		return providers.Problemf(fencing.Misconfigured, "the username has %d bytes; IPMI allows %d", len(c.Username), maxName)
	case len(c.Password) > maxPassword:
		return providers.Problemf(fencing.Misconfigured, "the password is longer than the %d bytes that IPMI 2.0 allows (IPMI 1.5 accounts: 16)", maxPassword)
	case strings.ContainsRune(c.Username, 0), strings.ContainsRune(c.Password, 0):
		return providers.Problemf(fencing.Misconfigured, "the username and password must not contain a NUL byte")
	case c.Username == "" && c.Password == "":
		return providers.Problemf(fencing.Misconfigured, "the Secret has neither a username nor a password; anonymous IPMI is not supported")
	case m.System != "":
		return providers.Problemf(fencing.Misconfigured, "system is set to %q, but an IPMI BMC controls only one machine; remove it", providers.Sanitize(m.System))
	case m.Fingerprint != "":
		return providers.Problemf(fencing.Misconfigured, "a certificate fingerprint is set, but IPMI has no certificates; remove it")
	}
	return nil
}
