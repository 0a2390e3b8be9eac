package stacked

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const (
	bmcDomain    = ".bmc.lab.test"
	receiverName = "alerts.lab.test"
	// bmcIdleTimeout makes each reading need a new connection. One that stayed open would hide a DNS outage.
	bmcIdleTimeout = 3 * time.Second
)

// startBMC relays the BMC's address to the simulator, which listens only on loopback.
func (m *machine) startBMC(ctx context.Context) {
	bmc, err := redfishbmc.StartOne(m.hardware)
	must(err)
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", m.bmcIP()+":443")
	must(err)
	go func() {
		for {
			client, err := listener.Accept()
			must(err)
			server, err := (&net.Dialer{}).DialContext(ctx, "tcp", bmc.Addr())
			must(err)
			go relay(client, server)
			go relay(server, client)
		}
	}()
}

func relay(to, from net.Conn) {
	defer to.Close()
	for buf := make([]byte, 16<<10); from.SetReadDeadline(time.Now().Add(bmcIdleTimeout)) == nil; {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		_, _ = to.Write(buf[:n]) // The other direction notices a closed connection.
	}
}

// startDNS serves the names of the BMCs and the receiver, with a pod's resolver settings. The replicas on node-1 lose their share
// of the queries from the fault until the trial ends.
func (c *cluster) startDNS(ctx context.Context) {
	const resolvConf = "/etc/resolv.conf"
	if target, err := os.Readlink(resolvConf); err == nil && strings.HasPrefix(filepath.Join("/", target), "/run/") {
		// The sandbox's /run hides the link's target.
		must(os.MkdirAll(filepath.Dir(filepath.Join("/", target)), 0o755))
		writeFile(filepath.Join("/", target), "")
	}
	writeFile("resolv.conf", "nameserver "+gatewayIP+"\nsearch nodefence.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n")
	bindMount("resolv.conf", resolvConf)
	zone := map[string]string{receiverName: receiverIP}
	hosts := "127.0.0.1 localhost\n"
	for _, m := range c.machines {
		zone[m.name()+bmcDomain] = m.bmcIP()
		hosts += m.ip() + " " + m.name() + "\n"
	}
	writeFile("hosts", hosts)
	bindMount("hosts", "/etc/hosts")
	conn, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", gatewayIP+":53")
	must(err)
	go func() {
		for buf := make([]byte, 1500); ; {
			n, client, err := conn.ReadFrom(buf)
			must(err)
			if c.timeline.sinceFault() > 0 && (c.has(bothDNS) || c.has(oneDNS) && rand.N(2) == 0) {
				continue
			}
			_, _ = conn.WriteTo(dnsResponse(zone, buf[:n]), client) // The client may have lost power.
		}
	}()
}

func dnsResponse(zone map[string]string, query []byte) []byte {
	var m dnsmessage.Message
	must(m.Unpack(query))
	m.Header = dnsmessage.Header{ID: m.ID, Response: true, Authoritative: true}
	q := m.Questions[0]
	switch ip, known := zone[strings.TrimSuffix(q.Name.String(), ".")]; {
	case !known:
		m.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 30}, Body: &dnsmessage.AResource{A: netip.MustParseAddr(ip).As4()}}}
	}
	response, err := m.Pack()
	must(err)
	return response
}

// notification is the data of a webhook's event.
type notification struct{ Severity, Reason, Node, Message string }

func (c *cluster) startReceiver() {
	server := http.Server{Addr: receiverIP + ":80", ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var event struct{ Data notification }
		must(json.NewDecoder(r.Body).Decode(&event))
		n := event.Data
		c.timeline.set("notification "+n.Reason, n.Node)
		if c.timeline.sinceFault() > 0 && !c.justifies(n) {
			c.timeline.violatef("false alert: %+v", n)
		}
	})}
	go func() { must(server.ListenAndServe()) }()
}
