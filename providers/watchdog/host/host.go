// Package host gives an agent access to its Linux machine's watchdog, and detects conditions that
// would invalidate a proof.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package host

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// Linux is the machine that the agent runs on.
type Linux struct {
	// Root is where the host's files are mounted, including /proc and /sys.
	Root string
	// Device is the watchdog's path, and Timeout its timeout in whole seconds.
	Device  string
	Timeout time.Duration
	// State is a directory that survives a reset.
	State string
	// Unshared are network mount points that, according to the operator, no other machine takes
	// over.
	Unshared []string
	// NeverSleeps is the operator's declaration that nothing suspends the machine.
	NeverSleeps bool
}

// Facts describe a machine without opening its watchdog, which would start it.
type Facts struct {
	BootID, SystemUUID string
	Device             string
	Timeout            time.Duration
	// Virtual and Settings are those of protocol.Statement.
	Virtual, Settings string
	// FormerSettings is Settings as earlier versions computed it, from the whole kernel command line.
	FormerSettings string
	// Obstacle is the reason and remedy if the watchdog must not be armed. A check that cannot be
	// made is an obstacle.
	Obstacle string
}

// Inspect returns the machine's current facts.
func (l *Linux) Inspect() Facts {
	commandLine := l.read(commandLineFile)
	f := Facts{
		BootID: l.read("proc/sys/kernel/random/boot_id"), SystemUUID: l.systemUUID(),
		Device: l.Device, Timeout: l.Timeout, Virtual: l.virtual(),
		Settings: l.settings(withoutBootImage(commandLine)), FormerSettings: l.settings(commandLine),
	}
	if f.BootID == "" || f.SystemUUID == "" {
		f.Obstacle = "cannot read the machine's boot ID or system UUID under " + l.Root + "; the agent must run as root with the host's files mounted"
		return f
	}
	f.Obstacle = cmp.Or(l.deviceObstacle(), l.rebootObstacle(), l.systemdObstacle(), l.sleepObstacle(), l.storageObstacle())
	return f
}

const dmiUUID = "sys/class/dmi/id/product_uuid"

// systemUUID returns what the kubelet reports as the Node's system UUID: the first of these files that exists, as in
// cAdvisor's GetSystemUUID. Boards that boot from a device tree have no DMI.
func (l *Linux) systemUUID() string {
	for _, name := range []string{dmiUUID, "proc/device-tree/system-id", "proc/device-tree/vm,uuid", "etc/machine-id"} {
		if l.exists(name) {
			return strings.TrimSpace(strings.TrimRight(l.read(name), "\x00"))
		}
	}
	return ""
}

var (
	hypervisorFlag = regexp.MustCompile(`(?m)^flags\s*:.*\bhypervisor\b`)
	// Only x86 has that flag, and a hypervisor can hide it.
	hypervisors = regexp.MustCompile(`(?i)\b(qemu|kvm|bochs|vmware|virtualbox|innotek|xen|parallels|bhyve|openstack|kubevirt|ovirt|ahv|virtual|virtualization|hypervisor|amazon ec2|google compute engine|alibaba cloud|dummy-virt|riscv-virtio)\b`)
)

func (l *Linux) virtual() string {
	cpus, _ := l.readUpTo("proc/cpuinfo", 8<<10) // there may be hundreds of CPUs; the first suffices
	if hypervisorFlag.MatchString(cpus) {
		return "according to its CPU flags"
	}
	for _, name := range []string{
		"sys/class/dmi/id/sys_vendor", "sys/class/dmi/id/product_name", "sys/hypervisor/type", "proc/device-tree/hypervisor/compatible",
		"proc/device-tree/compatible", "proc/device-tree/model", // a guest without DMI
	} {
		if found := hypervisors.FindString(l.read(name)); found != "" {
			return found
		}
	}
	// SMBIOS 3.7, section 7.1.2.2: bit 4 of the second extension byte of the firmware's characteristics.
	const at, bit = 0x13, 1 << 4
	firmware := l.read("sys/firmware/dmi/entries/0-0/raw")
	if len(firmware) > at && firmware[1] > at && firmware[at]&bit != 0 {
		return "according to its firmware"
	}
	return ""
}

// sysfsDir returns the device's sysfs directory. Legacy drivers have none.
func (l *Linux) sysfsDir() string {
	name := filepath.Base(l.Device)
	if name == "watchdog" {
		name = "watchdog0"
	}
	return "sys/class/watchdog/" + name + "/"
}

const commandLineFile = "proc/cmdline"

var bootImageWords = regexp.MustCompile(`(^|\s+)(BOOT_IMAGE|initrd|ostree)=\S*`)

// withoutBootImage removes the words that only locate the boot image. They differ between a boot loader and kexec, and
// between two deployments of one kernel.
func withoutBootImage(commandLine string) string {
	return strings.TrimSpace(bootImageWords.ReplaceAllString(commandLine, ""))
}

func (l *Linux) settings(commandLine string) string {
	sum := sha256.New()
	fmt.Fprintln(sum, l.Device, l.Timeout)
	for _, pattern := range []string{
		"proc/sys/kernel/osrelease", "proc/sys/kernel/version", commandLineFile,
		"sys/class/dmi/id/product_uuid", "sys/class/dmi/id/board_serial", "sys/class/dmi/id/bios_*", "sys/class/dmi/id/ec_firmware_release",
		"sys/class/firmware-attributes/*/attributes/*[Ww]atch[Dd]og*/current_value",
		l.sysfsDir() + "identity", l.sysfsDir() + "device/driver/module/parameters/*",
	} {
		for _, name := range l.glob(pattern) {
			switch base := filepath.Base(name); {
			case name == commandLineFile:
				fmt.Fprintf(sum, "%s %q\n", name, commandLine)
			case base != "timeout" && base != "heartbeat": // some drivers reflect the agent's own timeout there
				fmt.Fprintf(sum, "%s %q\n", name, l.read(name))
			}
		}
	}
	if !l.exists(dmiUUID) {
		// A disk image that is copied to another board keeps its machine ID, but the serial number differs.
		fmt.Fprintln(sum, l.systemUUID())
		for _, name := range []string{"model", "serial-number", "chosen/u-boot,version", "chosen/bootloader/version"} {
			fmt.Fprintf(sum, "%s %q\n", name, l.read("proc/device-tree/"+name))
		}
	}
	return fmt.Sprintf("%.12x", sum.Sum(nil))
}

func (l *Linux) deviceObstacle() string {
	_, err := os.Stat(l.Device)
	switch {
	case err != nil:
		return l.Device + " does not exist; load the machine's watchdog driver, make sure that it loads at every boot, then restart the agent"
	case l.read(l.sysfsDir()+"nowayout") == "1":
		return "the watchdog cannot be stopped, so each agent upgrade would reset the machine; load its driver with nowayout=0"
	}
	return protocol.Unreliable(l.read(l.sysfsDir() + "identity"))
}

// rebootObstacle checks that the watchdog keeps running during reboot(2). By default, the kernel lets drivers such as
// iTCO_wdt and wdat_wdt stop it first, and sysfs does not show which do. A forced reboot that then hangs in a driver leaves
// the workloads running with an armed Lease and no timer.
func (l *Linux) rebootObstacle() string {
	const parameters = "sys/module/watchdog/parameters"
	if !l.exists(parameters) || l.read(parameters+"/stop_on_reboot") == "0" {
		return ""
	}
	return "the kernel may stop the watchdog during a reboot that then hangs; boot with watchdog.stop_on_reboot=0 (Linux 5.7 or later), then test the watchdog"
}
