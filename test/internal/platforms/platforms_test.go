package platforms

import (
	"testing"

	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/story"
)

// TestRegistered checks that each kind starts the right platform. TestGuest covers libvirt, which must be
// installed.
func TestRegistered(t *testing.T) {
	for kind, driver := range map[story.Kind]string{story.VSphere: "vsphere", story.EC2: "aws"} {
		m, bmc, err := story.Platforms[kind](t.Context(), story.MachineSpec{
			Machine: lab.Config{Name: "node-1", Running: true}, User: "admin", Password: "adminpass", InstanceID: "i-0123456789abcdef0", Dir: t.TempDir(),
		})
		if err != nil {
			t.Fatalf("start %s: %v", kind, err)
		}
		if bmc.Kind() != kind || bmc.Driver() != driver || m.Power() != lab.On {
			t.Errorf("got kind %s, driver %s and power %s, want %s, %s and On", bmc.Kind(), bmc.Driver(), m.Power(), kind, driver)
		}
		m.Close()
		if err := bmc.Close(); err != nil {
			t.Error(err)
		}
	}
}
