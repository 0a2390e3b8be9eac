package libvirthost

import (
	"crypto/tls"
	"net"

	client "github.com/digitalocean/go-libvirt"

	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// Record is what a daemon reports about a domain.
type Record struct {
	State  client.DomainState
	Reason int32
	// ID numbers the domain's process. It has no meaning while the domain is shut off.
	ID                      int32
	Persistent, ManagedSave bool
}

// Active reports whether the domain has a process.
func (r Record) Active() bool { return r.State != client.DomainShutoff }

// Exists reports whether the daemon lists the domain.
func (r Record) Exists() bool { return r.Active() || r.Persistent }

// Scripted is a daemon with one domain, whose state the test controls. It needs no socket, so it can run in virtual time.
type Scripted struct {
	Name string
	UUID client.UUID
	// Record returns the domain's current state.
	Record func() Record
	// Create and Destroy execute a client's commands.
	Create, Destroy func()
}

// Serve accepts TLS connections from any client until l is closed.
func (s Scripted) Serve(l net.Listener) {
	l = tls.NewListener(l, fasttls.Config())
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			_, _ = conn.Write([]byte{1}) // accepts the client; after an error, the first read fails too
			serve(conn, s.respond)
		}()
	}
}

func (s Scripted) respond(call []byte) []byte {
	r := s.Record()
	switch p := procedure(call); {
	case p == procAuthList:
		return WithBody(call, 1, 0) // one method: none
	case p == ProcOpen:
		return WithBody(call)
	case p == procListAllDomains && !r.Exists():
		return WithBody(call, 0, 0)
	case p == procListAllDomains:
		d := domain{name: s.Name, uuid: s.UUID[:], id: r.ID, state: r.State}
		return finish(d.appendTo(WithBody(call, 1)), 1)
	case !r.Exists():
		return Refusal(call, uint32(client.ErrNoDomain), "Domain not found")
	case p == ProcGetState:
		return WithBody(call, uint32(r.State), uint32(r.Reason))
	case p == procIsPersistent:
		return withBool(call, r.Persistent)
	case p == procHasManagedSave:
		return withBool(call, r.ManagedSave)
	case p == ProcDomainCreate && !r.Active():
		s.Create()
		return WithBody(call)
	case p == ProcDomainDestroy && r.Active():
		s.Destroy()
		return WithBody(call)
	}
	return unsupported(call)
}

func withBool(call []byte, value bool) []byte {
	if value {
		return WithBody(call, 1)
	}
	return WithBody(call, 0)
}
