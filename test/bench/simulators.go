package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/ipmisim"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// The simulators run in a separate process, so that their CPU time is not attributed to a client.

// serveArgument makes this program serve the simulators until its input ends.
const serveArgument = "serve-simulators"

// simulators holds the addresses and identity of the simulators.
type simulators struct {
	// IPMI is empty without OpenIPMI's ipmi_sim.
	IPMI, Redfish, Fingerprint, UUID string
}

func serveSimulators() int {
	if err := serve(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "bench: simulators:", err)
		return 1
	}
	return 0
}

func serve(in io.Reader, out io.Writer) error {
	m := lab.New(lab.Config{Name: "measured", Running: true})
	defer m.Close()
	s := simulators{UUID: m.UUID().String()}
	if _, err := ipmisim.Available(); err == nil {
		sim, err := ipmisim.Start(context.Background(), m, ipmisim.Config{})
		if err != nil {
			return err
		}
		defer sim.Close()
		s.IPMI = sim.Addr()
	}
	b, err := redfishbmc.Start(redfishbmc.Config{Systems: []redfishbmc.System{{Machine: m}}})
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }() // a loopback listener
	s.Redfish, s.Fingerprint = b.URL(), b.Fingerprint()
	if err := json.NewEncoder(out).Encode(s); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, in)
	return err
}

// startSimulators runs the simulators until stop is called.
func startSimulators(ctx context.Context) (s simulators, stop func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return s, nil, err
	}
	cmd := exec.CommandContext(ctx, self, serveArgument)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return s, nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return s, nil, err
	}
	if err := cmd.Start(); err != nil {
		return s, nil, err
	}
	stop = func() {
		_ = in.Close()
		_ = cmd.Wait() // it reports errors on the shared stderr
	}
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &s)
	}
	if err != nil {
		stop()
		return s, nil, fmt.Errorf("start the simulators: %w", err)
	}
	return s, stop, nil
}
