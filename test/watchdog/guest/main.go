//go:build linux

// Command guest is /init in the lab's virtual machines. It starts and stops the agent on commands from the console. It
// also stands in for a workload, by printing its boot ID 10 times per second. On the host, QEMU runs it to forward each
// connection to the API server.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func main() {
	if os.Getpid() != 1 {
		pipe(os.Args[1])
		return
	}
	setUp()
	go func() {
		boot := read("/proc/sys/kernel/random/boot_id")
		for range time.Tick(100 * time.Millisecond) {
			fmt.Println("runs", boot)
		}
	}()
	agent := start()
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		switch order := orders.Text(); order {
		case "start":
			agent = start()
		case "terminate", "kill":
			must(agent.Process.Signal(map[string]os.Signal{"terminate": unix.SIGTERM, "kill": unix.SIGKILL}[order]))
			fmt.Println("agent ended:", agent.Wait())
		case "measure":
			measure(agent.Process.Pid)
		}
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func read(name string) string {
	text, err := os.ReadFile(name)
	must(err)
	return strings.TrimSpace(string(text))
}

func pipe(address string) {
	c, err := net.Dial("tcp", address) //nolint:noctx // a loopback connection does not block
	must(err)
	go func() {
		_, _ = io.Copy(c, os.Stdin)
		_ = c.Close()
	}()
	_, _ = io.Copy(os.Stdout, c)
}

func mount(source, point, kind, options string) {
	must(os.MkdirAll(point, 0o755))
	must(unix.Mount(source, point, kind, 0, options))
}

// setUp reads its settings from the environment, where the kernel puts unrecognised command-line parameters.
func setUp() {
	mount("proc", "/proc", "proc", "")
	mount("sys", "/sys", "sysfs", "")
	mount("dev", "/dev", "devtmpfs", "")
	for module := range strings.SplitSeq(os.Getenv("MODULES"), ",") {
		image, err := os.ReadFile("/" + module + ".ko")
		must(err)
		must(unix.InitModule(image, map[string]string{"watchdog": "stop_on_reboot=0"}[module]))
	}
	mount("disk", "/disk", "9p", "trans=virtio")
	connect("eth0", "192.0.2.15")
	connect("eth1", os.Getenv("ADDRESS"))
	must(os.MkdirAll("/etc", 0o755))
	must(os.WriteFile("/etc/hosts", []byte("192.0.2.100 kubernetes.default.svc\n"), 0o644))
}

// connect assigns an address to an interface and brings it up. A class C address implies a /24 network.
func connect(name, ip string) {
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must(err)
	r, err := unix.NewIfreq(name)
	must(err)
	must(r.SetInet4Addr(net.ParseIP(ip).To4()))
	must(unix.IoctlIfreq(s, unix.SIOCSIFADDR, r))
	r.SetUint16(unix.IFF_UP)
	must(errors.Join(unix.IoctlIfreq(s, unix.SIOCSIFFLAGS, r), unix.Close(s)))
}

func start() *exec.Cmd {
	//nolint:noctx // it ends with the machine
	agent := exec.Command("/nodefence-agent", "--node", os.Getenv("NODE"), "--address", os.Getenv("ADDRESS"), "--server", "https://kubernetes.default.svc",
		"--host", "/", "--state", "/disk", "--account", "/disk", "--never-sleeps", "--allow-virtual-for-tests")
	agent.Stderr = os.Stdout
	must(agent.Start())
	return agent
}

// measure prints a process's peak and unlocked memory in kB, and the number of its threads without real-time priority.
func measure(pid int) {
	dir := fmt.Sprint("/proc/", pid)
	kB := func(file, field string) (n int) {
		_, err := fmt.Sscan(regexp.MustCompile(`\n` + field + `:\s*(\d+)`).FindStringSubmatch(read(dir + file))[1], &n)
		must(err)
		return n
	}
	threads, err := filepath.Glob(dir + "/task/*/stat")
	must(err)
	ordinary := 0
	for _, stat := range threads {
		const policy = 40 // proc_pid_stat(5)
		if strings.Fields(read(stat))[policy] != fmt.Sprint(unix.SCHED_RR) {
			ordinary++
		}
	}
	fmt.Println("measured", kB("/status", "VmHWM"), kB("/smaps_rollup", "Rss")-kB("/smaps_rollup", "Locked"), ordinary)
}
