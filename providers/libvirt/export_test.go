package libvirt

import (
	"time"

	"github.com/nodefence/nodefence/providers"
)

// GatherLong makes a reading wait 1 second for others, so that concurrent readings share a call even on a busy host.
func GatherLong(d providers.Driver) { d.(*driver).batch.Gather = time.Second }
