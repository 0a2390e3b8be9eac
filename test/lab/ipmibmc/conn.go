package ipmibmc

import (
	"net"
	"sync"
	"time"
)

// faultyConn drops, delays and corrupts packets according to the BMC's faults.
type faultyConn struct {
	net.PacketConn
	bmc     *BMC
	once    sync.Once
	closed  chan struct{}
	writers sync.WaitGroup
	// mu ensures that no writer starts after closed is closed.
	mu sync.Mutex
}

// begin registers a writer. It returns false if the connection is closed.
func (c *faultyConn) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.closed:
		return false
	default:
		c.writers.Add(1)
		return true
	}
}

// ReadFrom returns the next packet that is not dropped.
func (c *faultyConn) ReadFrom(buf []byte) (int, net.Addr, error) {
	for {
		n, addr, err := c.PacketConn.ReadFrom(buf)
		if err != nil || !c.unresponsive() && !(c.bmc.cfg.Doors.OnlyV15 && isV20(buf[:n])) {
			c.bmc.checkLogin(buf[:n])
			if inSession(buf[:n]) && !c.wait(c.bmc.Faults().CommandTime) {
				return 0, nil, net.ErrClosed
			}
			return n, addr, err
		}
	}
}

// wait sleeps for d. It returns false if the connection closes meanwhile.
func (c *faultyConn) wait(d time.Duration) bool {
	if d <= 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-c.closed:
		return false
	}
}

func (c *faultyConn) unresponsive() bool {
	if c.bmc.Faults().Dead {
		return true
	}
	return c.bmc.cfg.DiesWithMains && !c.bmc.machine.State().Mains
}

// WriteTo applies the faults to a packet and sends it.
func (c *faultyConn) WriteTo(data []byte, addr net.Addr) (int, error) {
	if !c.begin() {
		return 0, net.ErrClosed
	}
	defer c.writers.Done()
	f := c.bmc.Faults()
	if !c.wait(f.Delay) {
		return 0, net.ErrClosed
	}
	switch {
	case c.unresponsive(), f.Hang && inSession(data):
		return len(data), nil
	case f.Garbage:
		data = noise(len(data))
	case f.Truncated:
		data = data[:len(data)/2]
	}
	n, err := c.PacketConn.WriteTo(data, addr)
	return n, err
}

// inSession reports whether pkt has a session ID, which is zero during session setup. The ID
// follows the RMCP header, authentication type and payload type.
func inSession(pkt []byte) bool {
	return len(pkt) >= 10 && (pkt[6]|pkt[7]|pkt[8]|pkt[9]) != 0
}

// noise returns n pseudo-random bytes, the same in every run.
func noise(n int) []byte {
	b := make([]byte, n)
	x := uint32(2463534242)
	for i := range b {
		x ^= x << 13
		x ^= x >> 17
		x ^= x << 5
		b[i] = byte(x)
	}
	return b
}

// Close frees the port.
func (c *faultyConn) Close() (err error) {
	c.once.Do(func() { // A concurrent call waits here until the port is free.
		c.mu.Lock()
		close(c.closed)
		c.mu.Unlock()
		err = c.PacketConn.Close()
	})
	return err
}
