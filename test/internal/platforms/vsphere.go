package platforms

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/vcenter"
	"github.com/nodefence/nodefence/test/story"
)

// startVirtual starts a vCenter with one virtual machine.
func startVirtual(_ context.Context, spec story.MachineSpec) (*lab.Machine, story.BMC, error) {
	m := lab.New(spec.Machine)
	account := vcenter.Account{Name: spec.User, Password: spec.Password}
	s, err := vcenter.Start(vcenter.Config{Machines: []*lab.Machine{m}, Accounts: []vcenter.Account{account}})
	if err != nil {
		m.Close()
		return nil, nil, err
	}
	return m, &virtual{Server: s, machine: m}, nil
}

// virtual is a machine with a vCenter in place of a BMC.
type virtual struct {
	*vcenter.Server
	machine *lab.Machine
}

func (v *virtual) Kind() story.Kind { return story.VSphere }
func (v *virtual) Driver() string   { return "vsphere" }
func (v *virtual) Address() string  { return v.Addr() }
func (v *virtual) Unreachable(on bool) {
	v.Intercept(nil)
	if on {
		v.Intercept(func(_ http.ResponseWriter, r *http.Request, _ vcenter.Call) bool {
			<-r.Context().Done()
			return true
		})
	}
}
func (v *virtual) AnswersForAnother(bool) error {
	return errors.New("vCenter looks up virtual machines by UUID, so it cannot respond for another machine")
}
func (v *virtual) PowerCycle(off time.Duration) error {
	return v.machine.PowerCycle("an operator", off)
}
func (v *virtual) Close() error { v.Server.Close(); return nil }
