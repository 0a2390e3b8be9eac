package endpoint

import (
	"net"
	"time"

	"github.com/nodefence/nodefence/test/peers"
)

// reservedFor is how long the port of a closed server stays reserved.
const reservedFor = time.Minute

// reservedListener keeps its port after Close. Otherwise another test's server could get the port, and respond to a
// driver that must find it closed.
type reservedListener struct {
	net.Listener
	port *peers.Port
}

// listenReserved listens on a free loopback port. Like package httptest, it panics if there is none.
func listenReserved() net.Listener {
	port, err := peers.ReservePort()
	if err != nil {
		panic(err)
	}
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port.Number})
	if err != nil {
		panic(err)
	}
	return reservedListener{l, port}
}

func (l reservedListener) Close() error {
	time.AfterFunc(reservedFor, l.port.Release)
	return l.Listener.Close()
}
