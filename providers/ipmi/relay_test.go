package ipmi_test

import (
	"net"
	"sync"
	"testing"
	"time"
)

// relay is a UDP proxy between the driver and a BMC. It can drop, delay and modify responses, and it counts
// logins.
type relay struct {
	front   net.PacketConn
	dialBMC func() (net.Conn, error)
	wg      sync.WaitGroup
	closed  chan struct{}

	mu     sync.Mutex
	dead   bool
	modify func(pkt []byte) []byte // returns nil to drop the packet
	delay  time.Duration
	logins int
	last   net.Addr
	conns  map[string]net.Conn
}

func newRelay(t testing.TB, to string) *relay {
	t.Helper()
	front, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	return newRelayOn(t, front, to)
}

func newRelayOn(t testing.TB, front *net.UDPConn, to string) *relay {
	t.Helper()
	return startRelay(t, front, func() (net.Conn, error) { return net.Dial("udp4", to) })
}

func startRelay(t testing.TB, front net.PacketConn, dialBMC func() (net.Conn, error)) *relay {
	r := &relay{front: front, dialBMC: dialBMC, closed: make(chan struct{}), conns: map[string]net.Conn{}}
	r.wg.Go(r.forward)
	t.Cleanup(r.close)
	return r
}

func (r *relay) addr() string { return r.front.LocalAddr().String() }

// forward passes the driver's packets to the BMC.
func (r *relay) forward() {
	const rakp1 = 0x12
	buf := make([]byte, 2048)
	for {
		n, from, err := r.front.ReadFrom(buf)
		if err != nil {
			return
		}
		r.mu.Lock()
		if n > 5 && buf[5]&0x3f == rakp1 {
			r.logins++
		}
		up, ok := r.conns[from.String()]
		if !ok {
			if up, err = r.dialBMC(); err != nil {
				r.mu.Unlock()
				return
			}
			r.conns[from.String()] = up
			r.wg.Go(func() { r.backward(up, from) })
		}
		r.last = from
		dead := r.dead
		r.mu.Unlock()
		if !dead {
			_, _ = up.Write(buf[:n])
		}
	}
}

// backward passes the BMC's packets to the driver, in order.
func (r *relay) backward(up net.Conn, to net.Addr) {
	buf := make([]byte, 2048)
	for {
		n, err := up.Read(buf)
		if err != nil {
			return
		}
		r.mu.Lock()
		modify, delay := r.modify, r.delay
		r.mu.Unlock()
		if delay > 0 {
			timer := time.NewTimer(delay)
			select {
			case <-timer.C:
			case <-r.closed:
				timer.Stop()
				return
			}
		}
		pkt := buf[:n]
		if modify != nil {
			pkt = modify(append([]byte(nil), pkt...))
		}
		if pkt != nil {
			_, _ = r.front.WriteTo(pkt, to)
		}
	}
}

func (r *relay) set(dead bool, modify func([]byte) []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dead, r.modify = dead, modify
}

func (r *relay) setDelay(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = d
}

func (r *relay) logIns() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.logins
}

func (r *relay) close() {
	select {
	case <-r.closed:
		return
	default:
	}
	close(r.closed)
	_ = r.front.Close()
	r.mu.Lock()
	for _, c := range r.conns {
		_ = c.Close()
	}
	r.mu.Unlock()
	r.wg.Wait()
}

// inSession reports whether a packet belongs to an established session rather than to its setup.
func inSession(pkt []byte) bool {
	return len(pkt) >= 10 && (pkt[6]|pkt[7]|pkt[8]|pkt[9]) != 0
}

func dropSessionPackets(pkt []byte) []byte {
	if inSession(pkt) {
		return nil
	}
	return pkt
}

func truncate(pkt []byte) []byte { return pkt[:len(pkt)/2] }

func noise(pkt []byte) []byte {
	x := uint32(2463534242)
	for i := range pkt {
		x ^= x << 13
		x ^= x >> 17
		x ^= x << 5
		pkt[i] = byte(x)
	}
	return pkt
}

// toDriver sends a packet to the source of the latest request.
func (r *relay) toDriver(pkt []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last != nil {
		_, _ = r.front.WriteTo(pkt, r.last)
	}
}
