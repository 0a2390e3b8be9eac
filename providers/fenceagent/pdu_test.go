//go:build integration

package fenceagent_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/peers"
)

// pdu is an snmpd that simulates a PDU with three outlets. Each outlet's state is in a file.
type pdu struct{ dir, addr, community string }

// outlets is a script that serves PowerNet-MIB's rPDUOutlet tables (see "pass" in snmpd.conf(5)).
const outlets = `#!/bin/sh
status=.1.3.6.1.4.1.318.1.1.12.3.5.1.1.4 control=.1.3.6.1.4.1.318.1.1.12.3.3.1.1.4 names=.1.3.6.1.4.1.318.1.1.12.3.5.1.1.2
n=${2##*.}
case $1 in
-n) case $2 in
	$names) n=1 ;;
	$names.[12]) n=$((n + 1)) ;;
	*) exit 0 ;;
	esac
	set -- -g $names.$n ;;
-s) case $2 in $control.[123]) echo "$4" >"${0%/*}/$n" ;; *) echo not-writable ;; esac
	exit 0 ;;
esac
case $2 in
$status.[123] | $control.[123]) printf '%s\ninteger\n%s\n' "$2" "$(cat "${0%/*}/$n")" ;;
$names.[123]) printf '%s\nstring\noutlet-%s\n' "$2" "$n" ;;
esac
`

func startPDU(t *testing.T) *pdu {
	t.Helper()
	exe := peers.Require(t, "snmpd")
	peers.Require(t, "snmpget")
	p := &pdu{dir: t.TempDir(), addr: freeUDP(t), community: "s3cret-community"}
	// The configuration is not called snmpd.conf, because snmpd stores its state under that name in this directory.
	script := filepath.Join(p.dir, "outlets")
	conf := fmt.Sprintf("agentaddress udp:%s\nrwcommunity %s 127.0.0.1\nsysObjectID .1.3.6.1.4.1.318.1.3.4.5\npass .1.3.6.1.4.1.318 /bin/sh %s\n", p.addr, p.community, script)
	for name, text := range map[string]string{"outlets": outlets, "pdu.conf": conf} {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 3 {
		p.set(t, n+1, fencing.On)
	}
	log := filepath.Join(p.dir, "log")
	cmd := exec.Command(exe, "-f", "-C", "-c", filepath.Join(p.dir, "pdu.conf"), "-Lf", log, "-I", "-smux")
	cmd.Env = []string{"PATH=/usr/bin:/bin", "SNMP_PERSISTENT_DIR=" + p.dir, "MIBS="}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	for end := time.Now().Add(agentTimeout); ; time.Sleep(50 * time.Millisecond) {
		output, _ := os.ReadFile(log)
		if strings.Contains(string(output), "NET-SNMP version") {
			return p
		}
		if time.Now().After(end) {
			t.Fatalf("snmpd did not start: %s", output)
		}
	}
}

func (p *pdu) file(n int) string { return filepath.Join(p.dir, fmt.Sprint(n)) }

func (p *pdu) set(t *testing.T, n int, s fencing.PowerState) {
	t.Helper()
	text := map[fencing.PowerState]string{fencing.On: "1\n", fencing.Off: "2\n"}[s]
	if err := os.WriteFile(p.file(n), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (p *pdu) state(t *testing.T, n int) fencing.PowerState {
	t.Helper()
	text, err := os.ReadFile(p.file(n))
	if err != nil {
		t.Fatal(err)
	}
	return map[string]fencing.PowerState{"1": fencing.On, "2": fencing.Off}[strings.TrimSpace(string(text))]
}
