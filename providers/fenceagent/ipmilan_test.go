//go:build integration

package fenceagent_test

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"

	"github.com/nodefence/nodefence/test/peers"
)

// serveOldIPMI acts as a BMC that offers IPMI 1.5 with only the plain password, as far as the packet that carries the password.
// It sets leaked if that arrives.
func serveOldIPMI(c net.PacketConn, password string, leaked *atomic.Bool) {
	for b := make([]byte, 512); ; {
		n, from, err := c.ReadFrom(b)
		if err != nil {
			return
		}
		if bytes.Contains(b[:n], []byte(password)) {
			leaked.Store(true)
		}
		if n >= 12 && b[3] == 6 { // An ASF ping.
			_, _ = c.WriteTo([]byte{6, 0, 0xff, 6, 0, 0, 0x11, 0xbe, 0x40, b[9], 0, 16, 0, 0, 0x11, 0xbe, 0, 0, 0, 0, 0x81, 0, 0, 0, 0, 0, 0, 0}, from)
		}
		if n < 21 || b[3] != 7 || b[4] != 0 {
			continue
		}
		sequence, command := b[18], b[19]
		// Get Channel Authentication Capabilities, and Get Session Challenge.
		data := map[byte][]byte{0x38: {0, 1, 1 << 4, 4, 0, 0, 0, 0, 0}, 0x39: append([]byte{0, 1, 0, 0, 0}, make([]byte, 16)...)}[command]
		if data == nil {
			data = []byte{0xc1}
		}
		body := append([]byte{0x20, sequence, command}, data...)
		var sum byte
		for _, x := range body {
			sum -= x
		}
		message := append(append([]byte{0x81, 0x1c, 0x63}, body...), sum)
		_, _ = c.WriteTo(append([]byte{6, 0, 0xff, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, byte(len(message))}, message...), from)
	}
}

func TestIPMIAgentsSendAPlainPasswordOnlyOnRequest(t *testing.T) {
	peers.Require(t, "ipmitool")
	for options, plain := range map[string]bool{"": false, `, "parameters": {"lanplus": false}`: true} {
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		m := testMachine()
		m.Address, m.Credentials.Password = c.LocalAddr().String(), "plain-secret"
		var leaked atomic.Bool
		go serveOldIPMI(c, m.Credentials.Password, &leaked)
		r := read(t, clusterLabs(t, "fence_ipmilan", options), m, agentTimeout)
		_ = c.Close()
		if leaked.Load() != plain {
			t.Errorf("with the options {%s}: got a plain password: %t (%s), want %t", options, leaked.Load(), r.Failure.Message, plain)
		}
	}
}
