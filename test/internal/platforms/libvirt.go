package platforms

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/libvirthost"
	"github.com/nodefence/nodefence/test/story"
)

// guest is a QEMU domain on its own libvirt host. Its power state is synchronized with a lab machine's in both
// directions. Warm resets are not simulated, because libvirt would see the domain stop.
type guest struct {
	lab.OS  // the guest's kubelet
	host    *libvirthost.Daemon
	ssh     *libvirthost.SSH
	machine *lab.Machine
	stop    chan struct{}
	done    sync.WaitGroup

	mu sync.Mutex // held while the domain is changed
	on bool       // the domain's power state at the last synchronization
}

// startGuest starts a hypervisor with one domain, and a lab machine that is tied to the domain.
func startGuest(ctx context.Context, spec story.MachineSpec) (*lab.Machine, story.BMC, error) {
	var paths [2]string
	for i, program := range []string{"libvirtd", "qemu-system-x86_64"} {
		var err error
		paths[i], err = exec.LookPath(program)
		if err != nil {
			return nil, nil, err
		}
	}
	host, err := libvirthost.StartQEMU(ctx, paths[0])
	if err != nil {
		return nil, nil, err
	}
	g := &guest{OS: spec.Machine.OS, host: host, stop: make(chan struct{}), on: true}
	err = host.DefineQEMU(spec.Machine.Name, spec.Machine.UUID.String(), paths[1])
	if err == nil {
		g.ssh, err = host.ServeSSH(libvirthost.Account{Name: spec.User, Password: spec.Password})
	}
	if err != nil {
		host.Close()
		return nil, nil, err
	}
	spec.Machine.OS = g
	g.machine = lab.New(spec.Machine)
	g.done.Go(g.syncPower)
	return g.machine, g, nil
}

// Boot starts the domain unless it is already running, and then the guest's OS.
func (g *guest) Boot(ctx context.Context, info lab.BootInfo) error {
	err := g.setPower(true, func() error { return g.host.Do(info.Machine, libvirthost.Create) })
	return errors.Join(err, g.OS.Boot(ctx, info))
}

// Kill kills the guest's OS and the QEMU process, as a crash of the host would.
func (g *guest) Kill() {
	g.OS.Kill()
	_ = g.setPower(false, func() error { return g.host.Kill(g.machine.Name()) }) // libvirt may have stopped it already
}

func (g *guest) setPower(on bool, change func() error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.on == on {
		return nil
	}
	g.on = on
	return change()
}

// syncPower polls the domain, and applies changes of its power state to the lab machine.
func (g *guest) syncPower() {
	for {
		select {
		case <-g.stop:
			return
		case <-time.After(20 * time.Millisecond):
		}
		g.mu.Lock()
		state, _, err := g.host.State(g.machine.Name())
		on := state != libvirthost.ShutOff
		changed := err == nil && on != g.on
		if changed {
			g.on = on
		}
		g.mu.Unlock()
		switch {
		case changed && on:
			_ = g.machine.PowerOn("libvirt") // it fails only if the machine is closed or has no mains power
		case changed:
			_ = g.machine.ForceOff("libvirt")
		}
	}
}

func (g *guest) Kind() story.Kind { return story.Libvirt }
func (g *guest) Driver() string   { return "libvirt" }
func (g *guest) Address() string  { return "qemu+ssh://" + g.ssh.Addr() + "/session" }

// Options returns the provider's options.
func (g *guest) Options() string {
	return fmt.Sprintf("{knownHostsFile: %q, plainQEMU: true}", g.host.KnownHosts())
}
func (g *guest) Unreachable(on bool) { g.ssh.Silence(on) }
func (g *guest) AnswersForAnother(bool) error {
	return errors.New("libvirt looks up domains by UUID, so it cannot respond for another machine")
}
func (g *guest) PowerCycle(off time.Duration) error {
	return g.machine.PowerCycle("an operator", off)
}

func (g *guest) Close() error {
	close(g.stop)
	g.done.Wait()
	g.ssh.Close()
	g.host.Close()
	return nil
}
