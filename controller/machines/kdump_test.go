package machines

import (
	"encoding/binary"
	"net/netip"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/metrics"
)

func newDumps(t testing.TB, now func() time.Time) *Dumps {
	t.Helper()
	m, err := metrics.New(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return NewDumps(m, now)
}

func nodeAt(addresses ...string) *corev1.Node {
	n := &corev1.Node{}
	for _, a := range addresses {
		n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a})
	}
	return n
}

// dumpMessage returns a fence_kdump message, which consists of a magic number and a version.
func dumpMessage(order binary.AppendByteOrder, magic, version uint32) []byte {
	return order.AppendUint32(order.AppendUint32(nil, magic), version)
}

func TestParseDump(t *testing.T) {
	little, big := binary.LittleEndian, binary.BigEndian
	good := dumpMessage(little, 0x1B302A40, 1)
	for name, v := range map[string]struct {
		packet []byte
		ok     bool
	}{
		"little-endian":      {good, true},
		"big-endian":         {dumpMessage(big, 0x1B302A40, 1), true},
		"another version":    {dumpMessage(little, 0x1B302A40, 2), false},
		"mixed byte order":   {append(dumpMessage(little, 0x1B302A40, 1)[:4], 0, 0, 0, 1), false},
		"wrong magic number": {dumpMessage(little, 0x1B302A41, 1), false},
		"empty":              {nil, false},
		"too short":          {good[:7], false},
		"too long":           {append(good[:8:8], 0), false},
	} {
		if err := parseDump(v.packet); (err == nil) != v.ok {
			t.Errorf("%s: got error %v, want accepted: %t", name, err, v.ok)
		}
	}
}

func FuzzParseDump(f *testing.F) {
	f.Add(dumpMessage(binary.LittleEndian, 0x1B302A40, 1))
	f.Add(dumpMessage(binary.BigEndian, 0x1B302A40, 1))
	f.Add([]byte("GET / HTTP/1.1"))
	f.Fuzz(func(t *testing.T, packet []byte) {
		little, big := string(dumpMessage(binary.LittleEndian, 0x1B302A40, 1)), string(dumpMessage(binary.BigEndian, 0x1B302A40, 1))
		if ok := parseDump(packet) == nil; ok != (string(packet) == little || string(packet) == big) {
			t.Errorf("packet %x: got accepted %t, want %t", packet, ok, !ok)
		}
	})
}

// TestDumpsOfNodes checks that a message counts only for the node that has the sender's address, and that the number
// of recorded senders is bounded.
func TestDumpsOfNodes(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	d := newDumps(t, func() time.Time { return now })
	good := dumpMessage(binary.LittleEndian, 0x1B302A40, 1)
	d.Receive(good, netip.MustParseAddr("::ffff:192.0.2.1")) // as reported by a dual-stack socket
	d.Receive(good[:7], netip.MustParseAddr("192.0.2.2"))
	d.Receive(good, netip.MustParseAddr("fe80::7%eth0"))
	for address, want := range map[string]time.Time{"192.0.2.1": now, "192.0.2.2": {}, "fe80::7": now, "node-1": {}, "": {}} {
		if got := d.SeenFrom(nodeAt(address)); !got.Equal(want) {
			t.Errorf("%q: %s, want %s", address, got, want)
		}
	}
	if got := d.SeenFrom(nodeAt("2001:db8::1", "192.0.2.1")); !got.Equal(now) {
		t.Errorf("a node with two addresses: got %s, want %s", got, now)
	}
	outside := nodeAt("192.0.2.1")
	outside.Status.Addresses[0].Type = corev1.NodeExternalIP
	if got := d.SeenFrom(outside); !got.IsZero() {
		t.Errorf("an external address: got %s, want the zero time", got)
	}
	var nobody *Dumps
	if got := nobody.SeenFrom(nodeAt("192.0.2.1")); !got.IsZero() {
		t.Errorf("without a listener: got %s, want the zero time", got)
	}
	flood := func(from byte) {
		for i := range 2 * maxDumpSenders {
			d.Receive(good, netip.AddrFrom4([4]byte{10, from, byte(i >> 8), byte(i)}))
		}
	}
	flood(1)
	if len(d.seen) != maxDumpSenders {
		t.Errorf("got %d recorded senders, want %d", len(d.seen), maxDumpSenders)
	}
	now = now.Add(2 * keepDumps)
	flood(2)
	if got := d.SeenFrom(nodeAt("10.2.0.0")); !got.Equal(now) || len(d.seen) != maxDumpSenders {
		t.Errorf("after the second flood: got %s and %d senders, want %s and %d", got, len(d.seen), now, maxDumpSenders)
	}
}
