//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"unsafe"
)

// openTerminal returns both ends of a pseudo-terminal. Some commands prompt only on a terminal.
func openTerminal() (user, program *os.File, err error) {
	user, err = os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, err
	}
	var number, locked int32
	for request, value := range map[uintptr]*int32{syscall.TIOCSPTLCK: &locked, syscall.TIOCGPTN: &number} {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, user.Fd(), request, uintptr(unsafe.Pointer(value))); errno != 0 {
			return nil, nil, errors.Join(errno, user.Close())
		}
	}
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, errors.Join(err, user.Close())
	}
	return user, program, nil
}

// runInTerminal runs a command on a terminal, answers its prompt, and returns its output.
func (r shell) runInTerminal(ctx context.Context, t *testing.T, line, answer string) string {
	t.Helper()
	user, program, err := openTerminal()
	must(t, err)
	defer user.Close()
	cmd := r.command(ctx, line)
	out := &sharedBuffer{}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = program, out, out
	_, err = user.WriteString(answer)
	must(t, err)
	err = cmd.Run()
	t.Logf("$ %s\n%s", line, out)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	must(t, program.Close())
	return out.String()
}
