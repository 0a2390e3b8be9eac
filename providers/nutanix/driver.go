// Package nutanix reads virtual machines of Nutanix AHV, and powers them off and on, through
// version 4.0 of Prism Central's API (https://developers.nutanix.com/api-reference).
//
// What lives here: driver.go is the driver, api.go the wire, look.go the questions of a reading,
// command.go those of a command, address.go how machines are named. All understanding of what
// Prism Central says is in parse.go and problem.go, in pure functions.
//
// What must not live here: judgement, and any call that deletes, migrates or restarts.
package nutanix

import (
	"context"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// name is the driver's name in configuration and readings.
const name = "nutanix"

// About is for those who choose a driver.
var About = providers.About{
	Machines: "Nutanix AHV virtual machines", Identity: "VM UUID, BIOS UUID", PowerOff: true, PowerOn: true, Batch: true,
	ToRead: "the Prism Viewer role", ToPowerOff: "a role with the VM power-off and power-on operations",
}

const (
	// mostMachines is how many are read together. Their filter has to fit into a URL.
	maxBatch = 20
	// gather is how long a reading waits for others. It takes up to five calls, and Prism Central
	// throttles who makes some dozens a second.
	gather = 250 * time.Millisecond
)

type driver struct {
	front    providers.Front
	tls      providers.TLS
	backoffs backoffs
	batch    *providers.Batch[batchGroup, selector, vmStatus]
}

// question is what the readings of one batch have in common.
type batchGroup struct {
	access
	// ahead: machines that run are looked at as closely as those that are off.
	survey bool
}

// New makes the driver from one provider entry, which has no options. It asks nobody anything.
func New(s providers.Settings) (providers.Driver, error) {
	if err := providers.DecodeOptions(s.Options, &struct{}{}); err != nil {
		return nil, err
	}
	d := &driver{front: providers.Front{Provider: s.Name, Driver: name, Now: s.Now, Address: checkAddress}, tls: s.TLS}
	d.batch = &providers.Batch[batchGroup, selector, vmStatus]{Ask: d.fetch, Divides: func(error) bool { return false }, Most: maxBatch, Gather: gather}
	return d, nil
}

// InstanceID reads nutanix://UUID.
func (*driver) InstanceID(providerID string) string {
	id, ok := strings.CutPrefix(providerID, scheme)
	if !ok || !uuidForm.MatchString(id) {
		return ""
	}
	return strings.ToLower(id)
}

// TLSEndpoint is where Prism Central shows its certificate.
func (*driver) TLSEndpoint(address string) (string, error) { return parseAddress(address) }

// Audit looks at how Prism Central proves itself.
func (d *driver) Audit(_ context.Context, m providers.Machine) ([]providers.Weakness, error) {
	return d.tls.Weaknesses(m), nil
}

// ManagedBy names what speaks for all machines.
func (*driver) ManagedBy() string { return "Prism Central" }

// LeastHold: a power cycle reads OFF on the way, and Prism Central's copy of what a cluster knows lags
// behind, by a time that the API does not tell.
func (*driver) LeastHold() time.Duration { return time.Minute }

// Read asks for the virtual machine, together with others that are asked for at the same time.
func (d *driver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	r, _ := d.read(ctx, m, false)
	return r
}

// Survey reads as Read does, and finds what would keep the machine from being proved off. What an
// account may do, Prism Central tells only those who may read all roles.
func (d *driver) Survey(ctx context.Context, m providers.Machine, _ bool) (fencing.Reading, fencing.Access) {
	r, s := d.read(ctx, m, true)
	if r.Failed() {
		return r, fencing.Access{}
	}
	a := fencing.Access{TrustedUntil: s.trustedUntil}
	if err := s.checkRunningElsewhere(); err != nil {
		a.Foreseen = providers.CleanRaw(err.Error())
	}
	return r, a
}

func (d *driver) read(ctx context.Context, m providers.Machine, survey bool) (fencing.Reading, vmStatus) {
	var s vmStatus
	r := d.front.Read(ctx, m, func(ctx context.Context) (providers.Said, error) {
		acc, w, err := locate(m)
		if err != nil {
			return providers.Said{}, err
		}
		s, err = d.batch.Get(ctx, batchGroup{acc, survey}, w)
		if err != nil {
			return providers.Said{}, err
		}
		return s.observation(m.Expected), s.err
	})
	return r, s
}

func (d *driver) fetch(ctx context.Context, q batchGroup, all []selector) (map[selector]vmStatus, error) {
	t, err := d.newClient(q.access)
	if err != nil {
		return nil, err
	}
	defer t.http.Close()
	return t.lookup(ctx, all, q.survey)
}

// CheckAddress tells what is wrong with the form of an address.
func (*driver) CheckAddress(address string) error { return checkAddress(address) }
