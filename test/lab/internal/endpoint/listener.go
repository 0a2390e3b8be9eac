package endpoint

import (
	"net"
	"time"

	"github.com/nodefence/nodefence/test/peers"
)

// reservedFor is how long the port of a closed server stays reserved.
const reservedFor = time.Minute

// listenAttempts allows for a reserved port that is still in use. A child process that another test is starting has a copy of the
// listener that made the reservation, until it executes its program.
const listenAttempts = 10

// reservedListener keeps its port after Close. Otherwise another test's server could get the port, and respond to a
// driver that must find it closed.
type reservedListener struct {
	net.Listener
	port *peers.Port
}

// listenReserved listens on a free loopback port. Like package httptest, it panics if there is none.
func listenReserved() net.Listener {
	for attempt := 1; ; attempt++ {
		port, err := peers.ReservePort()
		if err != nil {
			panic(err)
		}
		l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port.Number})
		if err == nil {
			return reservedListener{l, port}
		}
		port.Release()
		if attempt == listenAttempts {
			panic(err)
		}
	}
}

func (l reservedListener) Close() error {
	time.AfterFunc(reservedFor, l.port.Release)
	return l.Listener.Close()
}
