//go:build integration

package e2e

import _ "github.com/nodefence/nodefence/test/internal/platforms" // for vSphere, libvirt and EC2 machines
