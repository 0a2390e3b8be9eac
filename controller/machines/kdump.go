package machines

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/metrics"
)

// ClusterLabs' fence_kdump_send runs in kdump's initramfs during a crash dump. Its message is two
// 32-bit numbers in the sender's byte order.
const (
	dumpMagic   = 0x1B302A40
	dumpVersion = 1
	dumpLength  = 8
)

// Dumps tracks the machines that report writing a crash dump. The packets are unauthenticated, so
// they can delay a power-off but prove nothing.
type Dumps struct {
	now     func() time.Time
	metrics *metrics.Metrics

	mu   sync.Mutex
	seen map[netip.Addr]time.Time
}

const (
	// keepDumps is how long a message is kept. Package fencing decides how long it counts.
	keepDumps      = 5 * time.Minute
	maxDumpSenders = 4096
)

// NewDumps returns an empty Dumps. now defaults to time.Now.
func NewDumps(m *metrics.Metrics, now func() time.Time) *Dumps {
	if now == nil {
		now = time.Now
	}
	return &Dumps{now: now, metrics: m, seen: map[netip.Addr]time.Time{}}
}

// parseDump returns an error unless the packet is exactly one fence_kdump message.
func parseDump(packet []byte) error {
	if len(packet) != dumpLength {
		return fmt.Errorf("a fence_kdump message has %d bytes, but this packet has %d", dumpLength, len(packet))
	}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if order.Uint32(packet) != dumpMagic {
			continue
		}
		if v := order.Uint32(packet[4:]); v != dumpVersion {
			return fmt.Errorf("unsupported fence_kdump message version %d", v)
		}
		return nil
	}
	return errors.New("not a fence_kdump message")
}

// Receive handles one packet.
func (d *Dumps) Receive(packet []byte, from netip.Addr) {
	if err := parseDump(packet); err != nil {
		d.metrics.Dumps.WithLabelValues("refused").Inc()
		return
	}
	d.metrics.Dumps.WithLabelValues("accepted").Inc()
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	from = from.Unmap().WithZone("")
	if _, known := d.seen[from]; !known && len(d.seen) >= maxDumpSenders {
		for a, at := range d.seen {
			if now.Sub(at) > keepDumps {
				delete(d.seen, a)
			}
		}
		if len(d.seen) >= maxDumpSenders {
			return
		}
	}
	d.seen[from] = now
}

// Listen receives packets until ctx ends, then closes conn.
func (d *Dumps) Listen(ctx context.Context, conn net.PacketConn) error {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { _ = conn.Close() }()
	buf := make([]byte, dumpLength+1) // The extra byte detects an oversized packet.
	for {
		n, from, err := conn.ReadFrom(buf)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("listen for crash dumps on %s: %w", conn.LocalAddr(), err)
		}
		if udp, ok := from.(*net.UDPAddr); ok {
			d.Receive(buf[:n], udp.AddrPort().Addr())
		}
	}
}

// SeenFrom returns when a message last came from one of the node's internal addresses. It returns
// zero if none did, or if d is nil.
func (d *Dumps) SeenFrom(n *corev1.Node) (newest time.Time) {
	if d == nil {
		return newest
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, a := range n.Status.Addresses {
		if a.Type != corev1.NodeInternalIP {
			continue
		}
		if ip, err := netip.ParseAddr(a.Address); err == nil && d.seen[ip.Unmap()].After(newest) {
			newest = d.seen[ip.Unmap()]
		}
	}
	return newest
}
