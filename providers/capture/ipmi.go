package capture

import (
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/hal/mock"
	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/server"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/nodefence/nodefence/providers"
)

// Keys of Capture.Answers for the session setup, which has no command numbers.
const (
	openWithSuite = "Open Session, suite %d"
	loginGUID     = "RAKP Message 2, GUID"
)

// ipmiEndpoint serves a capture from go-ipmi's BMC, with real sessions.
type ipmiEndpoint struct {
	conn    *net.UDPConn
	answers map[string]Answer
	stop    context.CancelFunc
	server  *server.Server
	served  chan struct{}

	mu       sync.Mutex
	requests []string
}

func serveIPMI(c *Capture) (endpoint, error) {
	var guid [16]byte
	for _, request := range []string{"Get System GUID (06 37)", loginGUID} {
		if _, data, err := c.Answers[request].bytes(); err == nil && len(data) == len(guid) {
			guid = [16]byte(data)
		}
	}
	b := bmc.New(bmc.DeviceInfo{IPMIVersion: 0x02}, guid, mock.New(), bmc.WithCipherSuites([]types.CipherSuiteID{3, 17}))
	user, err := b.Users.Add(2, replayCredentials.Username)
	if err != nil {
		return nil, err
	}
	user.SetPassword([]byte(replayCredentials.Password))
	user.Enabled = true
	user.ChannelAccess[1] = bmc.UserChannelAccess{MaxPrivilege: bmc.PrivilegeLevelOperator, Enabled: true}
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	e := &ipmiEndpoint{conn: conn, answers: c.Answers, served: make(chan struct{})}
	commands := handlers.NewRegistry()
	handlers.RegisterAllHandlers(commands) // for the session commands
	for _, known := range []types.Command{types.CommandGetSystemGUID, types.CommandGetChassisStatus, types.CommandGetACPIPowerState, types.CommandChassisControl} {
		commands.RegisterFunc(known, e.answer(known))
	}
	e.server = server.NewServer(b, filteringConn{conn, e}, server.WithHandlerRegistry(commands))
	ctx, stop := context.WithCancel(context.Background())
	e.stop = stop
	go func() {
		defer close(e.served)
		_ = e.server.Serve(ctx)
	}()
	return e, nil
}

// answer returns a handler that replays the response to c, or "invalid command" if none was
// captured.
func (e *ipmiEndpoint) answer(c types.Command) func(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
	number := fmt.Sprintf("(%02x %02x)", uint8(c.NetFn), c.ID)
	return func(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
		for request, a := range e.answers {
			if !strings.HasSuffix(request, number) {
				continue
			}
			e.recordRequest(request)
			code, data, err := a.bytes()
			return data, code, err
		}
		return nil, types.CodeInvalidCommand, nil
	}
}

// bytes returns the completion code and data of an IPMI response.
func (a Answer) bytes() (types.CompletionCode, []byte, error) {
	b, err := hex.DecodeString(strings.ReplaceAll(a.Text, " ", ""))
	if err != nil || len(b) == 0 {
		return types.CodeUnspecifiedError, nil, fmt.Errorf("%q is not a completion code followed by data, in hexadecimal bytes", a.Text)
	}
	return types.CompletionCode(b[0]), b[1:], nil
}

func (e *ipmiEndpoint) recordRequest(request string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.requests = append(e.requests, request)
}

// filteringConn drops the cipher suite proposals that the captured BMC ignored.
type filteringConn struct {
	*net.UDPConn
	e *ipmiEndpoint
}

// ReadFrom returns the next packet that is not dropped.
func (c filteringConn) ReadFrom(buf []byte) (int, net.Addr, error) {
	e := c.e
	for {
		n, from, err := c.UDPConn.ReadFrom(buf)
		suite := proposedSuite(buf[:n])
		request := fmt.Sprintf(openWithSuite, suite)
		if suite != 0 {
			e.recordRequest(request)
		}
		if err != nil || !e.answers[request].Silent {
			return n, from, err
		}
	}
}

// proposedSuite returns the cipher suite of an Open Session Request, based on its authentication
// algorithm (IPMI 2.0 section 13.17). It returns 0 for any other packet.
func proposedSuite(packet []byte) int {
	const payloadType, openSession, algorithm = 5, 0x10, 28
	if len(packet) <= algorithm || packet[payloadType] != openSession {
		return 0
	}
	return map[byte]int{1: 3, 3: 17}[packet[algorithm]]
}

func (e *ipmiEndpoint) machine() providers.Machine {
	return providers.Machine{Address: e.conn.LocalAddr().String(), Credentials: replayCredentials}
}

func (e *ipmiEndpoint) asked() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.requests)
}

// Close stops the server.
func (e *ipmiEndpoint) Close() error {
	e.stop()
	err := e.server.Close()
	<-e.served
	return err
}
