package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/ipmi"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/peers"
)

// The simulators' account. It is not a secret.
const user, password = "admin", "adminpass"

// contender is one client that reads a machine.
type contender struct {
	name string
	// peer is true for a third-party program, which starts a process for each reading.
	peer bool
	read func(context.Context) (cpu time.Duration, err error)
	took []time.Duration
	cpu  []time.Duration
	// target is the highest acceptable median, or zero.
	target time.Duration
}

// oneGET is the target for one request. The simulator itself responds immediately.
const oneGET = 5 * time.Millisecond

// measureReading reads the same machines with nodefence's drivers and with common tools. The
// clients alternate, so that other load on the host affects them equally.
func measureReading(ctx context.Context, o options) (r result, err error) {
	s, stop, err := startSimulators(ctx)
	if err != nil {
		return r, err
	}
	defer stop()
	byIPMI, err := ipmiContenders(s)
	if err != nil {
		return r, err
	}
	byRedfish, err := redfishContenders(s)
	if err != nil {
		return r, err
	}
	for _, group := range [][]contender{byIPMI, byRedfish} {
		if err := compare(ctx, group, o.Times); err != nil {
			return r, err
		}
		r.compared(group)
	}
	if s.IPMI == "" {
		r.add(row{what: "IPMI", value: "not measured", details: "ipmi_sim is not installed (Debian package openipmi)"})
	}
	return r, nil
}

func compare(ctx context.Context, group []contender, times int) error {
	for i := range times + 1 {
		for c := range group {
			one, cancel := context.WithTimeout(ctx, time.Minute)
			begin := time.Now()
			cpu, err := group[c].read(one)
			took := time.Since(begin)
			cancel()
			if err != nil {
				return fmt.Errorf("%s: %w", group[c].name, err)
			}
			if i > 0 { // the first one fills caches
				group[c].took, group[c].cpu = append(group[c].took, took), append(group[c].cpu, cpu)
			}
		}
	}
	return nil
}

// compared adds the rows of a group, whose first contender is nodefence.
func (r *result) compared(group []contender) {
	if len(group) == 0 {
		return
	}
	var peer *contender
	for i := range group {
		if group[i].peer && peer == nil {
			peer = &group[i]
		}
	}
	ours := median(group[0].took)
	oursCPU := median(group[0].cpu)
	for i, c := range group {
		took := median(c.took)
		cpu := median(c.cpu)
		w := row{what: c.name, value: formatDuration(took), ratio: ratio(took, ours), details: fmt.Sprintf("CPU %s, ratio %s", formatDuration(cpu), ratio(cpu, oursCPU))}
		if c.target > 0 {
			w.target = "response time + " + formatDuration(c.target)
			w.met = took <= c.target
		}
		if i == 0 && peer != nil && strings.HasPrefix(peer.name, "ipmitool") {
			w.target = "≤ 1/4 of ipmitool's time, ≤ 1/10 of its CPU time"
			w.met = ours*4 <= median(peer.took) && oursCPU*10 <= median(peer.cpu)
		}
		r.add(w)
		r.bars = append(r.bars, bar{label: c.name, parts: []stage{{"one reading", took}}})
	}
}

func ratio(a, b time.Duration) string {
	if b <= 0 {
		return ""
	}
	return fmt.Sprintf("%.1f", a.Seconds()/b.Seconds())
}

// driverRead returns a function that reads with one of nodefence's drivers, in this process.
func driverRead(factory providers.Factory, opts string, m providers.Machine) (func(context.Context) (time.Duration, error), error) {
	d, err := factory(providers.Settings{Name: "measured", Options: json.RawMessage(opts), Now: time.Now})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (time.Duration, error) {
		before := cpuTime()
		reading := d.Read(ctx, m)
		if reading.Power != fencing.On {
			return 0, fmt.Errorf("read %s: %s", reading.Power, reading.Failure.Message)
		}
		return cpuTime() - before, nil
	}, nil
}

// cpuTime returns the CPU time of this process so far.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for a wrong first argument
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// program returns a function that runs a third-party tool, whose output must contain word.
func program(word, input string, env []string, path string, args ...string) func(context.Context) (time.Duration, error) {
	return func(ctx context.Context) (time.Duration, error) {
		cmd := exec.CommandContext(ctx, path, args...)
		cmd.Env, cmd.Stdin = append(os.Environ(), env...), strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.Contains(string(out), word) {
			return 0, fmt.Errorf("%w: %s", err, out)
		}
		// This includes the child processes that the tool has waited for.
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
	}
}

func ipmiContenders(s simulators) ([]contender, error) {
	if s.IPMI == "" {
		return nil, nil
	}
	host, port, err := net.SplitHostPort(s.IPMI)
	if err != nil {
		return nil, err
	}
	ours, err := driverRead(ipmi.New, `{"cipherSuites":[3],"keepSession":"0s"}`, providers.Machine{Node: "measured", Address: s.IPMI,
		Expected: fencing.Expectation{Identity: fencing.Identity{UUID: s.UUID}}, Credentials: providers.Credentials{Username: user, Password: password}})
	if err != nil {
		return nil, err
	}
	all := []contender{{name: "ipmi driver: power and identity", read: ours}}
	if path, err := peers.Find("ipmitool"); err == nil {
		all = append(all, contender{name: "ipmitool: power", peer: true, read: program("is on", "", []string{"IPMI_PASSWORD=" + password}, path,
			"-I", "lanplus", "-H", host, "-p", port, "-U", user, "-E", "-C", "3", "power", "status")})
	}
	if path, err := peers.Find("fence_ipmilan"); err == nil {
		all = append(all, contender{name: "fence_ipmilan: power", peer: true, read: program("ON", "action=status\nlanplus=1\ncipher=3\nip="+host+"\nipport="+port+"\nusername="+user+"\npassword="+password+"\n", nil, path)})
	}
	return all, nil
}

func redfishContenders(s simulators) ([]contender, error) {
	m := providers.Machine{Node: "measured", Address: s.Redfish, Fingerprint: s.Fingerprint,
		Expected: fencing.Expectation{Identity: fencing.Identity{UUID: s.UUID}}, Credentials: providers.Credentials{Username: user, Password: password}}
	var all []contender
	for _, c := range []struct {
		name, options string
		target        time.Duration
	}{
		{"redfish driver, open session: power, identity and chassis", `{}`, 0},
		{"redfish driver, ignoreChassis: one GET", `{"ignoreChassis":true}`, oneGET},
		{"redfish driver, keepSession 0s: one login per reading", `{"keepSession":"0s"}`, 0},
	} {
		read, err := driverRead(redfish.New, c.options, m)
		if err != nil {
			return nil, err
		}
		all = append(all, contender{name: c.name, read: read, target: c.target})
	}
	u, err := url.Parse(s.Redfish)
	if err != nil {
		return nil, err
	}
	if path, err := peers.Find("fence_redfish"); err == nil {
		all = append(all, contender{name: "fence_redfish: power", peer: true, read: program("ON", "action=status\nssl_insecure=1\nip="+u.Hostname()+"\nipport="+u.Port()+"\nusername="+user+"\npassword="+password+"\n", nil, path)})
	}
	return slices.Clip(all), nil
}
