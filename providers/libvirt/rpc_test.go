package libvirt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// canned is a connection that returns fixed bytes regardless of what is written to it.
type canned struct {
	io.Reader
	io.Writer
}

func packet(procedure, kind, serial, status uint32, rest body) []byte {
	b := body(nil).uint(headerSize + uint32(len(rest))).uint(program).uint(version).uint(procedure).uint(kind).uint(serial).uint(status)
	return append(b, rest...)
}

func cannedSession(answer []byte) *session {
	return &session{link: newLink(canned{bytes.NewReader(answer), io.Discard})}
}

// TestReplies checks that a packet that is not a valid reply to the call is skipped or rejected.
func TestReplies(t *testing.T) {
	list := body(nil).uint(1).domain(domain{name: "a"}).uint(1)
	event := packet(318, 2, 0, statusOK, body(nil).uint(7))
	good := packet(procListAllDomains, typeReply, 1, statusOK, list)
	for name, c := range map[string]struct {
		answer []byte
		kind   fencing.FailureKind // zero if the reply is valid
	}{
		"good":                       {good, 0},
		"after an event":             {append(event[:len(event):len(event)], good...), 0},
		"after another reply":        {append(packet(procListAllDomains, typeReply, 9, statusOK, nil), good...), 0},
		"only events":                {bytes.Repeat(event, maxStray+1), fencing.Malformed},
		"reply to another procedure": {packet(procGetState, typeReply, 1, statusOK, list), fencing.Malformed},
		"unknown status":             {packet(procListAllDomains, typeReply, 1, 7, list), fencing.Malformed},
		"body too long":              {packet(procListAllDomains, typeReply, 1, statusOK, append(list, 0, 0, 0, 0)), fencing.Malformed},
		"body too short":             {packet(procListAllDomains, typeReply, 1, statusOK, list[:12]), fencing.Malformed},
		"huge domain count":          {packet(procListAllDomains, typeReply, 1, statusOK, body(nil).uint(1<<32-1)), fencing.Malformed},
		"a long name":                {packet(procListAllDomains, typeReply, 1, statusOK, body(nil).uint(1).uint(1<<32-1).uint(0)), fencing.Malformed},
		"an empty refusal":           {packet(procListAllDomains, typeReply, 1, statusError, nil), fencing.Malformed},
		"a refusal":                  {packet(procListAllDomains, typeReply, 1, statusError, body(nil).uint(codeAccessDenied).uint(0).uint(1).text("no")), fencing.Forbidden},
		"length field too small":     {append(binary.BigEndian.AppendUint32(nil, 3), good[4:]...), fencing.Malformed},
		"length field too large":     {append(binary.BigEndian.AppendUint32(nil, 1<<31), good[4:]...), fencing.Malformed},
		"HTTP":                       {[]byte("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"), fencing.Malformed},
		"truncated":                  {good[:len(good)-1], fencing.Failed},
		"empty":                      {nil, fencing.Failed},
	} {
		all, err := cannedSession(c.answer).list()
		if (err == nil) != (c.kind == 0) || err != nil && providers.KindOf(err) != c.kind || err == nil && (len(all) != 1 || all[0].name != "a") {
			t.Errorf("%s: got %v, %v; want failure %q, or else domain a", name, all, err, c.kind)
		}
	}
}

// FuzzReplies checks that no reply causes a panic.
func FuzzReplies(f *testing.F) {
	f.Add(packet(procGetState, typeReply, 1, statusOK, body(nil).uint(shutoff).uint(shutoffDestroyed)))
	f.Add(packet(procGetState, typeReply, 1, statusError, body(nil).uint(42).uint(0).uint(1).text("x")))
	f.Add([]byte("SSH-2.0-OpenSSH_9.2\r\n"))
	f.Fuzz(func(t *testing.T, answer []byte) {
		r, err := cannedSession(answer).call(procGetState, nil)
		if err != nil {
			var p *providers.Problem
			if !errors.As(err, &p) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("got %T (%v), want a *providers.Problem or EOF", err, err)
			}
			return
		}
		if r.uint(); r.text() != "" && r.short {
			t.Errorf("decoded text beyond the end of the reply %x", answer)
		}
	})
}
