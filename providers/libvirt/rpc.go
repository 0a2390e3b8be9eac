package libvirt

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// libvirt's remote protocol (https://libvirt.org/kbase/internals/rpc.html). A packet is a length, a
// header and an XDR body. The numbers are from remote_protocol.x, and never change.
//
// The only library without cgo is unsuitable: a length shorter than the header crashes the process,
// and calls have no deadline.
const (
	program = 0x20008086
	version = 1

	procOpen           = 1
	procDomainCreate   = 9
	procDomainDestroy  = 12
	procAuthList       = 66
	procAuthPolkit     = 70
	procXMLToNative    = 136
	procIsPersistent   = 151
	procHasManagedSave = 183
	procGetState       = 212
	procListAllDomains = 273
)

// Packet types and reply statuses.
const (
	typeCall  = 0
	typeReply = 1

	statusOK    = 0
	statusError = 1
)

const (
	headerSize = 28
	// maxPacket bounds one reply. The longest is the domain list, with about 100 bytes per domain.
	maxPacket = 4 << 20
	// maxStray bounds the unrelated packets, such as events, before a reply.
	maxStray = 100
)

// link makes calls to a daemon, one at a time. Closing the connection interrupts a call.
type link struct {
	out    io.Writer
	in     *bufio.Reader
	serial uint32
}

func newLink(conn io.ReadWriter) *link { return &link{out: conn, in: bufio.NewReader(conn)} }

// call makes one call and returns the body of its reply.
func (l *link) call(procedure uint32, args body) (*reply, error) {
	l.serial++
	packet := body(nil).uint(headerSize + uint32(len(args))).
		uint(program).uint(version).uint(procedure).uint(typeCall).uint(l.serial).uint(statusOK)
	if _, err := l.out.Write(append(packet, args...)); err != nil {
		return nil, err
	}
	for range maxStray {
		head, rest, err := readPacket(l.in)
		if err != nil {
			return nil, err
		}
		if head.kind != typeReply || head.serial != l.serial {
			continue
		}
		switch {
		case head.procedure != procedure:
			return nil, providers.Problemf(fencing.Malformed, "the reply is for procedure %d, but %d was called", head.procedure, procedure)
		case head.status == statusError:
			return nil, parseError(rest)
		case head.status != statusOK:
			return nil, providers.Problemf(fencing.Malformed, "the reply has the status %d", head.status)
		}
		return &reply{rest: rest}, nil
	}
	return nil, providers.Problemf(fencing.Malformed, "no reply was found in %d packets", maxStray)
}

type header struct{ procedure, kind, serial, status uint32 }

var errNotLibvirt = providers.Problemf(fencing.Malformed, "the endpoint does not use the libvirt protocol")

// readPacket reads and validates one packet.
func readPacket(in io.Reader) (header, []byte, error) {
	var b [headerSize]byte
	if _, err := io.ReadFull(in, b[:]); err != nil {
		return header{}, nil, err
	}
	field := func(i int) uint32 { return binary.BigEndian.Uint32(b[4*i:]) }
	length := field(0)
	if field(1) != program || field(2) != version || length < headerSize || length > maxPacket {
		return header{}, nil, errNotLibvirt
	}
	rest := make([]byte, length-headerSize)
	_, err := io.ReadFull(in, rest)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return header{procedure: field(3), kind: field(4), serial: field(5), status: field(6)}, rest, err
}

// body is an XDR encoder (RFC 4506).
type body []byte

func (b body) uint(v uint32) body { return binary.BigEndian.AppendUint32(b, v) }

func (b body) text(s string) body {
	b = append(b.uint(uint32(len(s))), s...)
	return append(b, make([]byte, padding(len(s)))...)
}

// domain appends a domain reference. The daemon uses only its UUID.
func (b body) domain(d domain) body {
	return append(b.text(d.name), d.uuid[:]...).uint(uint32(d.id))
}

func padding(n int) int { return (4 - n%4) % 4 }

// reply is an XDR decoder. After a missing field it returns zero values, so callers need only one
// checkLength at the end.
type reply struct {
	rest  []byte
	short bool
}

func (r *reply) bytes(n int) []byte {
	if r.short || n > len(r.rest) {
		r.short = true
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reply) uint() uint32 {
	b := r.bytes(4)
	if b == nil {
		return 0
	}
	return binary.BigEndian.Uint32(b)
}

func (r *reply) text() string {
	n := r.uint()
	if n > maxPacket {
		r.short = true
		return ""
	}
	s := string(r.bytes(int(n)))
	r.bytes(padding(int(n)))
	return s
}

func (r *reply) domain() (d domain) {
	d.name = r.text()
	copy(d.uuid[:], r.bytes(len(d.uuid)))
	d.id = int32(r.uint())
	return d
}

// checkLength returns an error unless exactly the whole reply was read.
func (r *reply) checkLength() error {
	if r.short || len(r.rest) > 0 {
		return providers.Problemf(fencing.Malformed, "the reply has an unexpected length")
	}
	return nil
}

// parseError decodes the first fields of a remote_error: code, domain and message.
func parseError(b []byte) error {
	r := &reply{rest: b}
	code := r.uint()
	r.uint()
	var message string
	if r.uint() == 1 {
		message = r.text()
	}
	if r.short {
		return providers.Problemf(fencing.Malformed, "the daemon rejected the request without a reason")
	}
	return daemonProblem(code, message)
}

func (u uuid) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}
