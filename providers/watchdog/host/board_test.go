package host

import (
	"maps"
	"testing"
)

const machineID = "3f1d5c2b7a104c8e9a3e0b7f6a5252d4"

// board returns the facts of a machine that boots from a device tree and has no DMI.
func board(t *testing.T, changes files) Facts {
	all := files{
		"sys/class/dmi/id/product_uuid": "-", "sys/class/dmi/id/sys_vendor": "-", "proc/cpuinfo": "Features\t: fp asimd\n",
		"etc/machine-id": machineID + "\n", "sys/class/watchdog/watchdog0/identity": "Broadcom BCM2835 Watchdog timer\n",
		"proc/device-tree": "→../sys/firmware/devicetree/base", "sys/firmware/devicetree/base/compatible": "raspberrypi,4-model-b\x00brcm,bcm2711\x00",
	}
	maps.Copy(all, changes)
	return machine(t, all).Inspect()
}

// TestBoardWithoutDMI checks that the agent reports the same system UUID as the kubelet.
func TestBoardWithoutDMI(t *testing.T) {
	for want, has := range map[string]files{
		machineID:   nil,
		"dmi":       {"sys/class/dmi/id/product_uuid": "dmi\n"},
		"system-id": {"sys/firmware/devicetree/base/system-id": "system-id\x00", "sys/firmware/devicetree/base/vm,uuid": "vm\x00"},
		"vm":        {"sys/firmware/devicetree/base/vm,uuid": "vm\x00"},
		"":          {"sys/class/dmi/id/product_uuid": ""},
	} {
		f := board(t, has)
		if f.SystemUUID != want || (f.Obstacle == "") != (want != "") || f.Virtual != "" {
			t.Errorf("%q: got %+v, want the UUID %q", has, f, want)
		}
	}
}

func TestAnotherBoardNeedsItsOwnTest(t *testing.T) {
	first := board(t, nil).Settings
	for _, file := range []string{"etc/machine-id", "sys/firmware/devicetree/base/serial-number", "sys/firmware/devicetree/base/chosen/u-boot,version"} {
		if board(t, files{file: "other"}).Settings == first {
			t.Errorf("a change of %s does not invalidate the watchdog test", file)
		}
	}
}
