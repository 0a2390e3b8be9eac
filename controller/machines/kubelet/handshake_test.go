package kubelet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"net/netip"
	"os"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestHostThatAnswersIsNotSilent(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	if _, err := handshake(t.Context(), netip.MustParseAddrPort(server.Listener.Addr().String())); err != nil {
		t.Errorf("running kubelet: got %v, want a handshake", err)
	}

	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		if conn, err := frozen.Accept(); err == nil {
			t.Cleanup(func() { conn.Close() })
			_, _ = conn.Read(make([]byte, 1))
		}
	}()
	if _, err := handshake(ctx, netip.MustParseAddrPort(frozen.Addr().String())); err == nil || silent(err) {
		t.Errorf("frozen kubelet: got %v, want an error showing that the host responded", err)
	}
}

func TestOnlyUnansweredDialIsSilent(t *testing.T) {
	for cause, want := range map[error]bool{
		os.ErrDeadlineExceeded: true, syscall.ETIMEDOUT: true, syscall.EHOSTUNREACH: true,
		syscall.ECONNREFUSED: false, syscall.ENETUNREACH: false, syscall.EMFILE: false, syscall.EPERM: false, syscall.EAGAIN: false, context.Canceled: false,
	} {
		if got := silent(&net.OpError{Op: "dial", Err: os.NewSyscallError("connect", cause)}); got != want {
			t.Errorf("dial: %v: got silent %t, want %t", cause, got, want)
		}
		if silent(&net.OpError{Op: "read", Err: cause}) {
			t.Errorf("read: %v: got silence, want none after a connection", cause)
		}
	}
}

func TestOnlyARefusalOrAStallShowsADeadKubelet(t *testing.T) {
	dial := func(cause error) error { return &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", cause)} }
	for err, want := range map[error]bool{
		dial(syscall.ECONNREFUSED): true, fmt.Errorf("no TLS handshake: %w", context.DeadlineExceeded): true,
		nil: false, dial(context.DeadlineExceeded): false, dial(syscall.EHOSTUNREACH): false, dial(syscall.EMFILE): false,
		context.Canceled: false, &net.OpError{Op: "remote error", Err: errors.New("tls: internal error")}: false,
	} {
		if got := refused(err); got != want {
			t.Errorf("%v: got refused %t, want %t", err, got, want)
		}
	}
}

func TestAddressMustBeRoutableAndUnique(t *testing.T) {
	node := func(name, ip string, port int32) *corev1.Node {
		n := &corev1.Node{}
		n.Name, n.Status.DaemonEndpoints.KubeletEndpoint.Port = name, port
		n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeExternalIP, Address: "203.0.113.1"}, {Type: corev1.NodeInternalIP, Address: ip}}
		return n
	}
	for _, k := range []struct {
		ip   string
		port int32
		want bool
	}{
		{"192.0.2.1", 10250, true}, {"2001:db8::1", 10250, true}, {"192.0.2.1", 0, false}, {"192.0.2.1", 70000, false},
		{"192.0.2.2", 10250, false}, {"::ffff:192.0.2.2", 10250, false}, {"127.0.0.1", 10250, false}, {"169.254.0.1", 10250, false},
		{"fe80::1", 10250, false}, {"0.0.0.0", 10250, false}, {"node.example.com", 10250, false},
	} {
		n := node("a", k.ip, k.port)
		got, err := addressOf(n, []*corev1.Node{n, node("b", "192.0.2.2", 10250)})
		if (err == nil) != k.want {
			t.Errorf("%s port %d: got %s and the error %v, want accepted: %t", k.ip, k.port, got, err, k.want)
		}
	}
}
