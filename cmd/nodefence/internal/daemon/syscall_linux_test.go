package daemon

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestCleanMappings: only what the file can give back is dropped.
func TestCleanMappings(t *testing.T) {
	smaps := ""
	for i, m := range []struct {
		access, file    string
		anonymous, swap int
	}{
		{"r-xp", "/nodefence", 0, 0}, {"r--p", "/nodefence", 0, 0},
		{"r--p", "/nodefence", 4, 0}, {"r--p", "/nodefence", 0, 4}, {"rw-p", "/nodefence", 0, 0}, {"r--p", "/other/nodefence", 0, 0}, {"r--p", "", 0, 0},
	} {
		smaps += fmt.Sprintf("%x000-%x000 %s 00000000 fe:00 17   %s\nAnonymous:   %d kB\nAnonHugePages: 0 kB\nSwap:   %d kB\nSwapPss: 0 kB\n", i+10, i+11, m.access, m.file, m.anonymous, m.swap)
	}
	if got := cleanMappings(smaps, "/nodefence"); !slices.Equal(got, []mapping{{0xa000, 0xb000}, {0xb000, 0xc000}}) {
		t.Errorf("%x", got)
	}
}

func TestProgramPagesAreDropped(t *testing.T) {
	resident := func() (kB int) {
		status, err := os.ReadFile("/proc/self/status")
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(status), "VmRSS:")
		if _, err := fmt.Sscan(rest, &kB); err != nil {
			t.Fatal(err)
		}
		return kB
	}
	_ = NewCommand().UsageString() // touches some, should they have been dropped before
	before := resident()
	err := dropProgramPages()
	if after := resident(); err != nil || after >= before {
		t.Errorf("%d kB before, %d kB after: %v", before, after, err)
	}
}

// TestOneByteIsReadAfterAPause: the leader's own renewal must not wait for others that never come.
func TestOneByteIsReadAfterAPause(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := setLowWater(conn, 1); err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
	g := batchingConn{Conn: conn}
	for _, after := range []time.Duration{0, batchDelay / 2, 2 * batchDelay} {
		time.AfterFunc(after, func() { _, _ = server.Write([]byte{1}) })
		if n, err := g.Read(make([]byte, 10)); n != 1 || err != nil {
			t.Fatalf("sent after %s: %d bytes, %v", after, n, err)
		}
	}
}
