package libvirthost

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	client "github.com/digitalocean/go-libvirt"
)

// The other procedures of remote_protocol.x that the simulator serves.
const (
	procClose          = 2
	procDefineXML      = 11
	procLookupByName   = 23
	procResume         = 28
	procSuspend        = 34
	procAuthList       = 66
	procXMLFromNative  = 135
	procXMLToNative    = 136
	procIsPersistent   = 151
	procHasManagedSave = 183
	procListAllDomains = 273
)

// Simulate returns a daemon that runs in this process, for hosts without libvirtd. It has no TLS listener, and only
// persistent domains, which support Create, Destroy, Suspend and Resume. The driver's conformance suite runs against
// both this and the real daemon.
func Simulate(ctx context.Context) (*Daemon, error) { return simulate(ctx, &simulator{}) }

// SimulateAccessRules is like Simulate, with access rules that deny stopping a domain, and writing to the connection.
func SimulateAccessRules(ctx context.Context) (*Daemon, error) {
	return simulate(ctx, &simulator{accessRules: true})
}

func simulate(ctx context.Context, s *simulator) (*Daemon, error) {
	dir, err := os.MkdirTemp("", "lv-")
	if err != nil {
		return nil, err
	}
	d := &Daemon{Dir: dir, uri: URI}
	for path, readOnly := range map[string]bool{d.Socket(): false, d.ReadOnlySocket(): true} {
		listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
		if err != nil {
			d.Close()
			return nil, err
		}
		d.listeners = append(d.listeners, listener)
		go s.accept(listener, readOnly)
	}
	if err := d.connect(ctx); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

type simulator struct {
	accessRules bool

	mu      sync.Mutex
	domains []*domain
}

type domain struct {
	name   string
	uuid   []byte
	id     int32
	state  client.DomainState
	reason uint32
}

func (s *simulator) accept(listener net.Listener, readOnly bool) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go serve(conn, func(call []byte) []byte { return s.respond(call, readOnly) })
	}
}

// serve replies to calls until the client disconnects.
func serve(conn net.Conn, respond func(call []byte) []byte) {
	defer conn.Close()
	for {
		call, err := readPacket(conn)
		if err != nil {
			return
		}
		reply := respond(call)
		binary.BigEndian.PutUint32(reply[16:], 1) // type: reply
		if _, err := conn.Write(reply); err != nil {
			return
		}
	}
}

func (s *simulator) respond(call []byte, readOnly bool) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	writes := []uint32{ProcDomainCreate, ProcDomainDestroy, procDefineXML, procResume, procSuspend, procXMLFromNative, procXMLToNative}
	if readOnly && slices.Contains(writes, procedure(call)) {
		return Refusal(call, uint32(client.ErrOperationDenied), "operation forbidden: read only access prevents this call")
	}
	// libvirt rejects a call that the hypervisor's driver lacks before it consults any rule. QEMU's driver lacks this one.
	if procedure(call) == procXMLFromNative {
		return unsupported(call)
	}
	if s.accessRules && (procedure(call) == ProcDomainDestroy || procedure(call) == procXMLToNative) {
		return Refusal(call, uint32(client.ErrAccessDenied), "access denied: 'QEMU' denied access")
	}
	switch procedure(call) {
	case procAuthList:
		return WithBody(call, 1, 0) // one method: none
	case ProcOpen, procClose:
		return WithBody(call)
	case procXMLToNative:
		return Refusal(call, uint32(client.ErrInvalidArg), "invalid argument: unsupported config type "+firstString(call))
	case procDefineXML:
		return s.define(call)
	case procListAllDomains:
		count := uint32(len(s.domains))
		reply := WithBody(call, count)
		for _, d := range s.domains {
			reply = d.appendTo(reply)
		}
		return finish(reply, count)
	}
	for _, d := range s.domains {
		if d.name == firstString(call) {
			return d.respond(call)
		}
	}
	return Refusal(call, uint32(client.ErrNoDomain), "Domain not found")
}

func (s *simulator) define(call []byte) []byte {
	var given struct {
		Name string `xml:"name"`
		UUID string `xml:"uuid"`
	}
	if err := xml.Unmarshal([]byte(firstString(call)), &given); err != nil {
		return Refusal(call, uint32(client.ErrXMLError), err.Error())
	}
	uuid, err := hex.DecodeString(strings.ReplaceAll(given.UUID, "-", ""))
	if err != nil || len(uuid) != client.UUIDBuflen {
		return Refusal(call, uint32(client.ErrXMLError), "malformed uuid element")
	}
	d := &domain{name: given.Name, uuid: uuid, state: client.DomainShutoff}
	s.domains = append(s.domains, d)
	return d.appendTo(WithBody(call))
}

func (d *domain) respond(call []byte) []byte {
	change := func(valid bool, to client.DomainState, reason uint32) []byte {
		if !valid {
			return Refusal(call, uint32(client.ErrOperationInvalid), "Requested operation is not valid")
		}
		if d.state == client.DomainShutoff {
			d.id++ // A domain gets a new ID each time that it starts.
		}
		d.state = to
		d.reason = reason
		return WithBody(call)
	}
	switch procedure(call) {
	case procLookupByName:
		return d.appendTo(WithBody(call))
	case ProcGetState:
		return WithBody(call, uint32(d.state), d.reason)
	case procIsPersistent:
		return WithBody(call, 1)
	case procHasManagedSave:
		return WithBody(call, 0)
	case ProcDomainCreate:
		return change(d.state == client.DomainShutoff, client.DomainRunning, uint32(client.DomainRunningBooted))
	case ProcDomainDestroy:
		return change(d.state != client.DomainShutoff, client.DomainShutoff, uint32(client.DomainShutoffDestroyed))
	case procSuspend:
		return change(d.state == client.DomainRunning, client.DomainPaused, uint32(client.DomainPausedUser))
	case procResume:
		return change(d.state == client.DomainPaused, client.DomainRunning, uint32(client.DomainRunningUnpaused))
	}
	return unsupported(call)
}

// appendTo adds a remote_nonnull_domain to a reply.
func (d *domain) appendTo(reply []byte) []byte {
	id := d.id
	if d.state == client.DomainShutoff {
		id = -1
	}
	padding := make([]byte, (4-len(d.name)%4)%4)
	return finish(slices.Concat(finish(reply, uint32(len(d.name))), []byte(d.name), padding, d.uuid), uint32(id))
}

// firstString returns the string that starts a call's arguments. For a call on a domain, it is the domain's name.
func firstString(call []byte) string {
	if len(call) < headerSize+4 {
		return ""
	}
	text := call[headerSize+4:]
	return string(text[:min(len(text), int(binary.BigEndian.Uint32(call[headerSize:])))])
}

func unsupported(call []byte) []byte {
	return Refusal(call, uint32(client.ErrNoSupport), fmt.Sprint("the simulator does not support procedure ", procedure(call)))
}
