package platforms

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ec2api"
	"github.com/nodefence/nodefence/test/story"
)

// instance is an EC2 instance. Its state follows the lab machine's until it is terminated.
type instance struct {
	*ec2api.Server
	machine *lab.Machine
	id, ca  string
	deleted atomic.Bool
}

// startInstance starts an EC2 API with one instance.
func startInstance(_ context.Context, spec story.MachineSpec) (*lab.Machine, story.BMC, error) {
	i := &instance{Server: ec2api.Start(ec2api.Key{ID: spec.User, Secret: spec.Password}), id: spec.InstanceID, ca: filepath.Join(spec.Dir, "ec2.pem")}
	if err := os.WriteFile(i.ca, i.CAPEM(), 0o600); err != nil {
		i.Server.Close()
		return nil, nil, err
	}
	i.machine = lab.New(spec.Machine)
	i.Unreachable(false)
	return i.machine, i, nil
}

// Delete terminates the instance, as an operator might by mistake.
func (i *instance) Delete(by string) error {
	i.deleted.Store(true)
	return i.machine.ForceOff(by)
}

// intercept applies a power command to the lab machine, and copies the machine's state to the fake API. It returns
// false, so that the API writes the response.
func (i *instance) intercept(_ http.ResponseWriter, _ *http.Request, c ec2api.Call) bool {
	switch {
	case c.DryRun():
	case c.Action == "StopInstances":
		_ = i.machine.ForceOff("EC2") // it fails only if the machine is closed
	case c.Action == "StartInstances":
		_ = i.machine.PowerOn("EC2")
	}
	state := "running"
	switch {
	case i.deleted.Load():
		state = "terminated"
	case i.machine.Power() == lab.Off:
		state = "stopped"
	}
	i.Put(ec2api.Instance{ID: i.id, Zone: "eu-west-1a", State: state, Launched: i.machine.State().PoweredAt})
	return false
}

func (i *instance) Kind() story.Kind { return story.EC2 }
func (i *instance) Driver() string   { return "aws" }
func (i *instance) Address() string  { return "eu-west-1/" + i.id }
func (i *instance) Options() string  { return fmt.Sprintf("{endpoint: %q}", i.URL()) }
func (i *instance) CAFile() string   { return i.ca }
func (i *instance) Unreachable(on bool) {
	i.Intercept(i.intercept)
	if on {
		i.Intercept(func(_ http.ResponseWriter, r *http.Request, _ ec2api.Call) bool {
			<-r.Context().Done()
			return true
		})
	}
}
func (i *instance) AnswersForAnother(bool) error {
	return errors.New("EC2 looks up instances by ID, so it cannot respond for another machine")
}
func (i *instance) PowerCycle(off time.Duration) error {
	return i.machine.PowerCycle("an operator", off)
}
func (i *instance) Close() error { i.Server.Close(); return nil }
