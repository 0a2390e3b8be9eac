package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Exec runs commands, one per line, and returns their transcript. It stops at the first command
// that fails.
func (w *World) Exec(text string) (string, error) {
	w.out.Reset()
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if err := w.command(line); err != nil {
			return w.out.String(), fmt.Errorf("%s: %w", line, err)
		}
	}
	return w.out.String(), nil
}

// args are a command's arguments: positional words and key=value pairs. Each is removed when it is
// read.
type args struct {
	// line is the unparsed text after the command's name.
	line   string
	words  []string
	values map[string]string
	err    error
}

func parse(fields []string) *args {
	a := &args{values: map[string]string{}}
	for _, f := range fields {
		if k, v, ok := strings.Cut(f, "="); ok {
			a.values[k] = v
		} else {
			a.words = append(a.words, f)
		}
	}
	return a
}

func (a *args) fail(err error) {
	if a.err == nil && err != nil {
		a.err = err
	}
}

// word removes and returns the next positional word, or "".
func (a *args) word() string {
	if len(a.words) == 0 {
		return ""
	}
	w := a.words[0]
	a.words = a.words[1:]
	return w
}

func (a *args) take(key string) (string, bool) {
	v, ok := a.values[key]
	delete(a.values, key)
	return v, ok
}

func (a *args) duration(key string, into *time.Duration) {
	if v, ok := a.take(key); ok {
		d, err := time.ParseDuration(v)
		a.fail(err)
		*into = d
	}
}

func (a *args) number(key string, into *int) {
	if v, ok := a.take(key); ok {
		n, err := strconv.Atoi(v)
		a.fail(err)
		*into = n
	}
}

func (a *args) boolean(key string, into *bool) {
	if v, ok := a.take(key); ok {
		b, err := strconv.ParseBool(v)
		a.fail(err)
		*into = b
	}
}

func (a *args) text(key string, into interface{ UnmarshalText([]byte) error }) bool {
	v, ok := a.take(key)
	if ok {
		a.fail(into.UnmarshalText([]byte(v)))
	}
	return ok
}

func (a *args) string(key string, into *string) bool {
	v, ok := a.take(key)
	if ok {
		*into = strings.ReplaceAll(v, "_", " ")
	}
	return ok
}

// done returns the first error, or an error for arguments that the command did not read.
func (a *args) done() error {
	if a.err != nil {
		return a.err
	}
	left := slices.Clone(a.words)
	for k := range a.values {
		left = append(left, k+"=")
	}
	slices.Sort(left)
	if len(left) > 0 {
		return fmt.Errorf("unknown arguments: %s", strings.Join(left, " "))
	}
	return nil
}

// commands maps names to handlers. docs/scenarios.md describes them.
var commands map[string]func(*World, *args)

func init() {
	commands = map[string]func(*World, *args){
		"policy": (*World).cmdPolicy, "cluster": (*World).cmdCluster, "expect": (*World).cmdExpect, "config": (*World).cmdConfig, "driver": (*World).cmdDriver,
		"machine": (*World).cmdMachine, "kubelet": (*World).cmdKubelet, "bmc": (*World).cmdBMC, "also": (*World).cmdAlso, "poweroff": (*World).cmdPowerOff, "poweron": (*World).cmdPowerOn,
		"node": (*World).cmdNode, "lease": (*World).cmdLease, "taint": (*World).cmdTaint, "workloads": (*World).cmdWorkloads,
		"case": (*World).cmdCase, "crash": (*World).cmdCrash, "standby": (*World).cmdStandby, "pause": (*World).cmdPause, "run": (*World).cmdRun, "show": (*World).cmdShow, "transcript": (*World).cmdTranscript,
		"anew": (*World).cmdAnew, "another": (*World).cmdAnother, "on": (*World).cmdOn, "neighbours": (*World).cmdNeighbours, "waiting": (*World).cmdWaiting, "api": (*World).cmdAPI, "domain": (*World).cmdDomain, "control-plane": (*World).cmdControlPlane, "ask": (*World).cmdAsk,
		"recorded": (*World).cmdRecorded, "given": (*World).cmdGiven, "decide": (*World).cmdDecide, "live-on": (*World).cmdLiveOn, "watchdog": (*World).cmdWatchdog, "storage": (*World).cmdStorage,
	}
}

func (w *World) command(line string) error {
	fields := strings.Fields(line)
	cmd, ok := commands[fields[0]]
	if !ok {
		return fmt.Errorf("unknown command")
	}
	a := parse(fields[1:])
	a.line = strings.TrimSpace(strings.TrimPrefix(line, fields[0]))
	cmd(w, a)
	return a.done()
}
