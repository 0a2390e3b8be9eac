package testbed

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// The account on every BMC. It may read and control the power.
const (
	BMCUser     = "nodefence"
	BMCPassword = "lab-password-1"
)

// FalseOff says where a BMC reports a running machine as off.
type FalseOff int32

const (
	// Nowhere is a correct BMC.
	Nowhere FalseOff = iota
	// InSystem affects Redfish's system and IPMI. Redfish's chassis is still correct.
	InSystem
	// Everywhere also affects Redfish's chassis.
	Everywhere
)

// BMC serves Redfish and IPMI for one machine. The simulators listen on loopback, so it relays their
// standard ports from its own address.
type BMC struct {
	Address string
	// Fingerprint is the SHA-256 of the Redfish certificate, which all BMCs share.
	Fingerprint string

	machine  *Machine
	redfish  *redfishbmc.BMC
	ipmi     *ipmibmc.BMC
	falseOff atomic.Int32
}

func (t *Testbed) startBMC(ctx context.Context, m *Machine) (err error) {
	b := &BMC{Address: bmcIP(m.number), machine: m}
	m.BMC = b
	b.redfish, err = redfishbmc.Start(redfishbmc.Config{
		Systems:  []redfishbmc.System{{Machine: m.Machine}},
		Accounts: []redfishbmc.Account{{Name: BMCUser, Password: BMCPassword, Role: redfishbmc.Operator}},
	})
	if err != nil {
		return err
	}
	t.closers = append(t.closers, func() { _ = b.redfish.Close() })
	b.ipmi, err = ipmibmc.Start(m.Machine, ipmibmc.Config{Users: []ipmibmc.User{{Name: BMCUser, Password: BMCPassword, Privilege: ipmibmc.Operator}}})
	if err != nil {
		return err
	}
	t.closers = append(t.closers, func() { _ = b.ipmi.Close() })
	if err := t.relayRedfish(ctx, b); err != nil {
		return err
	}
	return t.relayIPMI(ctx, b)
}

// relayRedfish uses the testbed's certificate, because the simulator's changes with each start.
func (t *Testbed) relayRedfish(ctx context.Context, b *BMC) error {
	cert, err := tls.LoadX509KeyPair(t.state(certFile), t.state(keyFile))
	if err != nil {
		return err
	}
	b.Fingerprint = fmt.Sprintf("%x", sha256.Sum256(cert.Certificate[0]))
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", b.Address+":443")
	if err != nil {
		return err
	}
	t.serve(tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{cert}}), &httputil.ReverseProxy{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: b.redfish.CAPool()}},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "https", Host: b.redfish.Addr()})
			b.redfish.Set(b.quirks()...)
		},
	})
	return nil
}

func (b *BMC) quirks() []redfishbmc.Quirk {
	quirks := []redfishbmc.Quirk{redfishbmc.SystemProperty("LastResetTime", b.machine.lastReset().UTC().Format(time.RFC3339))}
	falseOff := FalseOff(b.falseOff.Load())
	if falseOff >= InSystem {
		quirks = append(quirks, redfishbmc.ReadsOff)
	}
	if falseOff == Everywhere {
		quirks = append(quirks, redfishbmc.ChassisPower("Off"))
	}
	return quirks
}

// relayIPMI forwards each request from a socket of its own, which waits for the one response.
func (t *Testbed) relayIPMI(ctx context.Context, b *BMC) error {
	front, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", b.Address+":623")
	if err != nil {
		return err
	}
	t.closers = append(t.closers, func() { _ = front.Close() })
	go func() {
		for {
			datagram := make([]byte, 1500)
			n, client, err := front.ReadFrom(datagram)
			if err != nil {
				return // closed
			}
			go func() {
				// Any error is a lost datagram to the client.
				back, err := (&net.Dialer{}).DialContext(ctx, "udp", b.ipmi.Addr())
				if err != nil {
					return
				}
				defer back.Close()
				_ = back.SetDeadline(time.Now().Add(10 * time.Second))
				_, _ = back.Write(datagram[:n])
				if n, err := back.Read(datagram); err == nil {
					_, _ = front.WriteTo(datagram[:n], client)
				}
			}()
		}
	}()
	return nil
}

// SetFalseOff makes the BMC report Off regardless of the machine's power, or correct again.
func (b *BMC) SetFalseOff(where FalseOff) {
	b.falseOff.Store(int32(where))
	b.ipmi.SetFaults(ipmibmc.Faults{ReadsOff: where != Nowhere})
}

// ChangeRedfishPassword makes Redfish reject BMCPassword, and ends its sessions.
func (b *BMC) ChangeRedfishPassword() {
	b.redfish.SetPassword(BMCUser, "another-password-2")
	b.redfish.ForgetSessions()
}

// Disconnect removes the BMC from the network, as if it had lost power.
func (b *BMC) Disconnect(ctx context.Context) error {
	return ip(ctx, "address delete "+b.Address+"/32 dev lo")
}

// Reconnect undoes Disconnect.
func (b *BMC) Reconnect(ctx context.Context) error {
	return ip(ctx, "address replace "+b.Address+"/32 dev lo")
}
