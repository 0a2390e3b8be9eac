package fenceagent_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/fenceagent"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab"
)

// labAgent is the name under which this test's own program acts as a fence agent for the
// device below. It starts quickly, and imitates the input, exit codes and status line of
// lib/fencing.py in fence-agents 4.12.1 and 4.17.
const labAgent = "fence_lab"

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == labAgent {
		os.Exit(actAsAgent())
	}
	goleak.VerifyTestMain(m)
}

const labMetadata = `<?xml version="1.0" ?>
<resource-agent name="fence_lab" shortdesc="The lab's agent">
<parameters>
<parameter name="action" required="1"><content type="string" default="reboot"/></parameter>
<parameter name="ip" required="1" obsoletes="ipaddr"><content type="string"/></parameter>
<parameter name="ipport" required="0"><content type="integer"/></parameter>
<parameter name="plug" required="0" obsoletes="port"><content type="string"/></parameter>
<parameter name="port_as_ip" required="0"><content type="boolean"/></parameter>
<parameter name="username" required="0"><content type="string"/></parameter>
<parameter name="password" required="0"><content type="string"/></parameter>
</parameters>
<actions><action name="on" automatic="0"/><action name="off"/><action name="reboot"/><action name="status"/></actions>
</resource-agent>`

// actAsAgent implements the fence agent API with the messages of the agents' library, and returns the exit code.
func actAsAgent() int {
	if len(os.Args) > 1 {
		return 1 // arguments would be visible in the process list
	}
	in := map[string]string{}
	for s := bufio.NewScanner(os.Stdin); s.Scan(); {
		k, v, _ := strings.Cut(s.Text(), "=")
		in[k] = v
	}
	if in["action"] == "metadata" {
		fmt.Println(labMetadata)
		return 0
	}
	conn, err := net.Dial("tcp", net.JoinHostPort(in["ip"], in["ipport"]))
	if err != nil {
		fmt.Fprintf(os.Stderr, "2026-01-02 03:04:05,678 ERROR: Unable to connect/login to fencing device\n\n")
		return 1
	}
	fmt.Fprintf(conn, "%s\n", in["action"])
	answer, _ := io.ReadAll(conn)
	// Like fence_ipmilan, log the command line, including the password.
	fmt.Fprintf(os.Stderr, "INFO: Executing: tool -U '%s' -P '%s'\n%s", in["username"], in["password"], answer)
	switch {
	case strings.HasSuffix(string(answer), "Status: OFF\n"), strings.Contains(string(answer), "half of "):
		fmt.Print(string(answer))
		return 2
	case strings.HasPrefix(string(answer), "ERROR"):
		return 1
	}
	fmt.Print(string(answer))
	return 0
}

// device is the fencing device through which the lab's agent controls one machine.
type device struct {
	net.Listener
	machine *lab.Machine

	mu       sync.Mutex
	fault    providertest.Capability
	delay    time.Duration
	commands int
	done     chan struct{}
}

func (d *device) serve() {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := d.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			defer func() { _ = conn.Close() }()
			action, _ := bufio.NewReader(conn).ReadString('\n')
			d.mu.Lock()
			fault, delay := d.fault, d.delay
			if action != "status\n" {
				d.commands++
			}
			d.mu.Unlock()
			select {
			case <-time.After(delay):
			case <-d.done:
				return
			}
			if answer, ends := d.answer(strings.TrimSpace(action), fault); ends {
				_, _ = io.WriteString(conn, answer)
			} else {
				_, _ = io.WriteString(conn, answer)
				<-d.done
			}
		})
	}
}

func (d *device) answer(action string, fault providertest.Capability) (answer string, ends bool) {
	switch fault {
	case providertest.Hangs:
		return "", false
	case providertest.HangsLater:
		return "Status: OFF\n", false
	case providertest.Garbage:
		return "half of \x00\xff{]\n", true
	case providertest.Truncated:
		return "half of \nStatus: O", true
	case providertest.NoState:
		return "ERROR: Failed: Unable to obtain correct plug status or plug is not available\n", true
	case providertest.Busy:
		return "ERROR: the device says: 503 come back later\n", true
	default:
	}
	switch action {
	case "on":
		_ = d.machine.PowerOn("agent")
		return "Success: Powered ON\n", true
	case "off":
		_ = d.machine.ForceOff("agent")
		return "Success: Powered OFF\n", true
	}
	if d.machine.Power() == lab.Off {
		return "Status: OFF\n", true
	}
	return "Status: ON\n", true
}

func (d *device) set(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// agents returns a directory in which the test binary is installed as the lab's agent.
func agents(t testing.TB) string {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(exe, filepath.Join(dir, labAgent)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func newDriver(t testing.TB, options string) providers.Driver {
	t.Helper()
	d, err := fenceagent.New(providers.Settings{Name: "pdus", Options: []byte(options), Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func startDevice(t *testing.T, spec providertest.Spec) *providertest.Endpoint {
	m := lab.New(lab.Config{Name: spec.Serial, UUID: lab.MustUUID(spec.UUID), Serial: spec.Serial, Running: true, ShutdownTime: time.Hour})
	t.Cleanup(m.Close)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := &device{Listener: l, machine: m, done: make(chan struct{})}
	served := make(chan struct{})
	go func() { defer close(served); d.serve() }()
	t.Cleanup(func() { close(d.done); _ = l.Close(); <-served })
	return &providertest.Endpoint{
		Driver:  newDriver(t, fmt.Sprintf(`{"agent": %q, "directory": %q}`, labAgent, agents(t))),
		Machine: providers.Machine{Address: l.Addr().String()},
		Set:     func(p fencing.PowerState) { labfixture.SetPower(m, p) },
		Get:     func() fencing.PowerState { return labfixture.Power(m) },
		Play: func(c providertest.Capability) {
			if d.set(func() { d.fault = c }); c == providertest.Closed {
				_ = l.Close()
			}
		},
		Delay:    func(delay time.Duration) { d.set(func() { d.delay = delay }) },
		Commands: func() (n int) { d.set(func() { n = d.commands }); return n },
	}
}

func TestConformance(t *testing.T) {
	const onlyOnOff, log = "a fence agent reports only on and off", "a fence agent manages its own logins, and does not distinguish a rejected password from an unreachable device"
	providertest.Run(t, providertest.Harness{
		Start: startDevice,
		Lacks: map[providertest.Capability]string{
			providertest.Identity: "a fence agent reports no machine identity", providertest.UUID: "a fence agent reports no UUID",
			providertest.NoIdentity: "a fence agent never reports an identity", providertest.Suspended: onlyOnOff,
			providertest.Accounts: log, providertest.Privileges: log, providertest.CountsLogIns: log, providertest.CountsSessions: log,
			providertest.TellsPermission: log,
		},
		// Each call starts a process.
	})
}
