package azure

import (
	"regexp"

	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v7"

	"github.com/nodefence/nodefence/fencing"
)

// A stop erases local NVMe disks (https://learn.microsoft.com/azure/virtual-machines/enable-nvme-temp-faqs), whereas the older
// temporary disks last until a deallocation. Only the size shows which kind a machine has.
var (
	// nvmeSeries matches the L series, and the H and N series, whose names do not show which sizes have such disks.
	nvmeSeries = regexp.MustCompile(`(?i)^standard_[hln][a-z]*\d`)
	// withoutNVMe matches the exceptions, NCv3 and NCasT4_v3, which have only the older temporary disk.
	withoutNVMe = regexp.MustCompile(`(?i)^standard_nc\d.*_v3$`)
	// nvmeTemporaryDisk matches the sizes with a temporary disk ("d") since version 6, or since version 2 of the FX series.
	nvmeTemporaryDisk = regexp.MustCompile(`(?i)^standard_([a-z]+[\d-]+[a-z]*d[a-z]*_(\w+_)?v([6-9]|\d\d)|fx[\d-]+[a-z]*d[a-z]*_v)`)
)

// localDisks returns the disks that a power-off would erase, or "".
func (m machine) localDisks(o options) string {
	power, _ := m.power()
	inNVMeSeries := nvmeSeries.MatchString(m.size) && !withoutNVMe.MatchString(m.size)
	hasNVMe := inNVMeSeries || nvmeTemporaryDisk.MatchString(m.size)
	if o.DiscardLocalDisks || !hasNVMe || power == fencing.Off {
		return ""
	}
	return "any local NVMe disks of this " + m.size
}

func sizeOf(h *armcompute.HardwareProfile) string {
	if h == nil || h.VMSize == nil {
		return ""
	}
	return string(*h.VMSize)
}
