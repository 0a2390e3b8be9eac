package hosts

import (
	"context"
	"encoding/binary"
	"net"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// lost stands for a query that times out.
const lost = dnsmessage.RCode(15)

// resolverWith returns Go's resolver, connected to an in-memory server that has no addresses.
func resolverWith(codes map[dnsmessage.Type]dnsmessage.RCode) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			var m dnsmessage.Message
			query := make([]byte, 1500)
			n, err := server.Read(query)
			if err != nil || m.Unpack(query[2:n]) != nil || codes[m.Questions[0].Type] == lost {
				_ = client.SetReadDeadline(time.Unix(1, 0))
				return
			}
			m.Header = dnsmessage.Header{ID: m.ID, Response: true, Authoritative: true, RCode: codes[m.Questions[0].Type]}
			response, _ := m.Pack()
			_, _ = server.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response...))
		}()
		return client, nil
	}}
}

func TestOnlyAMissingNameIsNotFound(t *testing.T) {
	defer func(r *net.Resolver) { net.DefaultResolver = r }(net.DefaultResolver)
	for name, c := range map[string]struct {
		a, aaaa dnsmessage.RCode
		want    bool
	}{
		"NXDOMAIN":            {dnsmessage.RCodeNameError, dnsmessage.RCodeNameError, true},
		"SERVFAIL":            {dnsmessage.RCodeServerFailure, dnsmessage.RCodeServerFailure, false},
		"REFUSED":             {dnsmessage.RCodeRefused, dnsmessage.RCodeRefused, false},
		"no response":         {lost, lost, false},
		"the A query fails":   {dnsmessage.RCodeServerFailure, dnsmessage.RCodeNameError, false},
		"only AAAA fails":     {dnsmessage.RCodeNameError, dnsmessage.RCodeServerFailure, false},
		"the A query is lost": {lost, dnsmessage.RCodeSuccess, false},
	} {
		net.DefaultResolver = resolverWith(map[dnsmessage.Type]dnsmessage.RCode{dnsmessage.TypeA: c.a, dnsmessage.TypeAAAA: c.aaaa})
		_, err := systemLookup(t.Context(), "bmc.test.")
		if err == nil || notFound(err) != c.want {
			t.Errorf("%s: got %v, want an error with IsNotFound=%t", name, err, c.want)
		}
	}
}
