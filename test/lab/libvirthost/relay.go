package libvirthost

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

// Procedures of remote_protocol.x that tests look for.
const (
	ProcOpen          = 1
	ProcDomainCreate  = 9
	ProcDomainDestroy = 12
	ProcGetState      = 212
)

const headerSize = 28

// Calls returns the procedures that clients have called so far.
func (s *SSH) Calls() []uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

// Silence sets whether the server accepts new connections without ever responding.
func (s *SSH) Silence(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unresponsive = on
}

// Delay delays each reply by d.
func (s *SSH) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// Change replaces each packet from the daemon with the result of f. If f is nil, packets are sent unchanged. The
// connection closes after a packet whose length does not match its header.
func (s *SSH) Change(f func(procedure uint32, packet []byte) []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.change = f
}

// relay forwards packets between a client and the daemon until either disconnects.
func (s *SSH) relay(client ssh.Channel, daemon net.Conn) {
	s.sessions.Add(1)
	defer s.sessions.Add(-1)
	var wg sync.WaitGroup
	end := func() {
		_ = client.Close()
		_ = daemon.Close()
	}
	wg.Go(func() {
		defer end()
		for {
			packet, err := readPacket(client)
			if err != nil {
				return
			}
			s.mu.Lock()
			s.calls = append(s.calls, procedure(packet))
			s.mu.Unlock()
			if _, err := daemon.Write(packet); err != nil {
				return
			}
		}
	})
	wg.Go(func() {
		defer end()
		for {
			packet, err := readPacket(daemon)
			if err != nil {
				return
			}
			s.mu.Lock()
			delay := s.delay
			change := s.change
			s.mu.Unlock()
			time.Sleep(delay)
			if change != nil {
				packet = change(procedure(packet), packet)
			}
			if _, err := client.Write(packet); err != nil || len(packet) > 0 && !isComplete(packet) {
				return
			}
		}
	})
	wg.Wait()
}

func readPacket(from io.Reader) ([]byte, error) {
	packet := make([]byte, 4)
	if _, err := io.ReadFull(from, packet); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(packet)
	if length < headerSize || length > 1<<24 {
		return nil, io.ErrUnexpectedEOF
	}
	packet = append(packet, make([]byte, length-4)...)
	_, err := io.ReadFull(from, packet[4:])
	return packet, err
}

func isComplete(packet []byte) bool {
	return len(packet) >= headerSize && int(binary.BigEndian.Uint32(packet)) == len(packet)
}

func procedure(packet []byte) uint32 { return binary.BigEndian.Uint32(packet[12:]) }

// WithBody returns a copy of a reply whose body consists of the given numbers.
func WithBody(packet []byte, numbers ...uint32) []byte {
	return finish(slices.Clone(packet[:headerSize]), numbers...)
}

// Refusal converts a reply into an error reply with one of libvirt's error codes.
func Refusal(packet []byte, code uint32, message string) []byte {
	packet = slices.Clone(packet[:headerSize])
	binary.BigEndian.PutUint32(packet[24:], 1) // status: error
	for _, n := range []uint32{code, 0, 1, uint32(len(message))} {
		packet = binary.BigEndian.AppendUint32(packet, n)
	}
	packet = append(packet, message...)
	packet = append(packet, make([]byte, (4-len(message)%4)%4)...)
	// The remaining fields are the level, no domain, three absent strings, two integers and no network.
	return finish(packet, 2, 0, 0, 0, 0, 0, 0, 0)
}

func finish(packet []byte, numbers ...uint32) []byte {
	for _, n := range numbers {
		packet = binary.BigEndian.AppendUint32(packet, n)
	}
	binary.BigEndian.PutUint32(packet, uint32(len(packet)))
	return packet
}
