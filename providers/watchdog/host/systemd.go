package host

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// systemdObstacle describes the systemd settings that would interfere with the watchdog, or returns
// "".
func (l *Linux) systemdObstacle() string {
	if !l.hasSystemd() {
		return ""
	}
	set, err := l.managerSettings()
	if err != nil {
		return fmt.Sprintf("cannot read the settings of systemd: %v; repair or remove that file", err)
	}
	on := func(key string) bool { return !slices.Contains([]string{"", "0", "0s", "off"}, set[key]) }
	var found []string
	if on("RuntimeWatchdogSec") {
		found = append(found, "systemd is using the device: set RuntimeWatchdogSec=off in system.conf")
	}
	for _, key := range []string{"RebootWatchdogSec", "KExecWatchdogSec"} {
		if on(key) {
			found = append(found, "systemd would feed the watchdog through a reboot that hangs: set "+key+"=off in system.conf")
		}
	}
	return strings.Join(found, "; ")
}

func (l *Linux) hasSystemd() bool { return l.read("proc/1/comm") == "systemd" }

func (l *Linux) sleepObstacle() string {
	if l.NeverSleeps || l.read("sys/power/state") == "" || l.hasSystemd() && l.masked("etc/systemd/system/sleep.target") {
		return ""
	}
	return "the machine can be suspended, which stops the watchdog; run systemctl mask sleep.target, or prevent suspension another way and set --never-sleeps"
}

// managerFiles follows systemd-system.conf(5): the first existing main file, then the drop-ins by name. A drop-in hides
// one of the same name in a later directory.
func (l *Linux) managerFiles() (names []string, err error) {
	files := map[string]string{}
	for _, dir := range slices.Backward([]string{"etc", "run", "usr/local/lib", "usr/lib"}) {
		for _, name := range l.glob(dir + "/systemd/system.conf*") { // A pattern also finds a broken link.
			switch path.Base(name) {
			case "system.conf":
				files[""] = name
			case "system.conf.d":
				dropIns, err := fs.ReadDir(hostFS(l.Root), name)
				if err != nil {
					return nil, fmt.Errorf("/%s: %w", name, err)
				}
				for _, d := range dropIns {
					if path.Ext(d.Name()) == ".conf" {
						files[d.Name()] = path.Join(name, d.Name())
					}
				}
			}
		}
	}
	for _, base := range slices.Sorted(maps.Keys(files)) {
		names = append(names, files[base])
	}
	return slices.DeleteFunc(names, l.masked), nil
}

// managerSettings returns systemd's settings. The kernel command line overrides all files.
func (l *Linux) managerSettings() (map[string]string, error) {
	files, err := l.managerFiles()
	if err != nil {
		return nil, err
	}
	set := map[string]string{"RebootWatchdogSec": "10min"}
	for _, name := range files {
		text, err := l.readUpTo(name, maxFile)
		if err != nil {
			return nil, fmt.Errorf("/%s: %w", name, err)
		}
		section := ""
		for line := range strings.Lines(text) {
			key, value, _ := strings.Cut(line, "=")
			key, value = strings.TrimSpace(key), strings.TrimSpace(value)
			if strings.HasPrefix(key, "[") {
				section = key
			} else if section == "[Manager]" && value != "" {
				set[strings.Replace(key, "ShutdownWatchdog", "RebootWatchdog", 1)] = value // its name before systemd 243
			}
		}
	}
	for _, word := range strings.Fields(l.read("proc/cmdline")) {
		if value, is := strings.CutPrefix(strings.ReplaceAll(word, "-", "_"), "systemd.watchdog_sec="); is {
			set = map[string]string{"RuntimeWatchdogSec": value, "RebootWatchdogSec": value, "KExecWatchdogSec": value}
		}
	}
	return set, nil
}
