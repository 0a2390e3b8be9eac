package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// openTerminal returns a pseudo-terminal, and the file from which its output is read.
func openTerminal(t *testing.T) (terminal, screen *os.File) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("needs a pseudo-terminal:", err)
	}
	t.Cleanup(func() { screen.Close() })
	number, err := unix.IoctlGetUint32(int(screen.Fd()), unix.TIOCGPTN)
	if err := errors.Join(err, unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return terminal, screen
}

// The API server waits until the timer appears. It then rejects the token, so the plugin prompts again within that request.
func TestTimerPausesForEachLoginPrompt(t *testing.T) {
	const prompt, timer = "MFA code: 123456", "reading the cluster ..."
	terminal, screen := openTerminal(t)
	timerShown := make(chan struct{})
	shown := make(chan string, 1)
	go func() {
		output := bufio.NewReader(screen) // Its reads fail once the terminal is closed.
		login, _ := output.ReadString('\n')
		waiting, _ := output.ReadString('.')
		close(timerShown)
		rest, _ := io.ReadAll(output)
		shown <- login + waiting + string(rest)
	}()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-timerShown
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer server.Close()
	plugin := clitest.File(t, "login.sh", fmt.Sprintf(`printf 'MFA code: ' >%[1]s; sleep 1.5; echo 123456 >%[1]s
echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "status": {"token": "abc"}}'`, terminal.Name()))
	user := fmt.Sprintf("exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: IfAvailable, command: sh, args: [%q]}", plugin)
	root := newRootCommand()
	root.SetOut(io.Discard)
	root.SetErr(terminal)
	root.SetArgs([]string{"status", "--kubeconfig", clitest.Context{Server: server.URL, User: user, Insecure: true}.Kubeconfig(t)})
	err := root.ExecuteContext(t.Context())
	terminal.Close()
	if got := <-shown; strings.Count(got, prompt) != 2 || !strings.Contains(got, timer) {
		t.Errorf("got %q and error %v, want two intact prompts and a timer", got, err)
	}
}
