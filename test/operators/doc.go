// Package operators tests the drivers metal3, kubevirt and tinkerbell against a real Kubernetes API server. Small fakes
// of the operators control lab machines. Each driver's table of states is tested in the driver's own package.
//
// The fakes follow pkg/virt-api/rest/lifecycle.go in kubevirt/kubevirt, manageHostPower in metal3-io/baremetal-operator,
// and rufio/controller in tinkerbell/tinkerbell. The versions that they were written from are not recorded. The drivers,
// but not the fakes, were compared with KubeVirt d923fdb, baremetal-operator 02aa505 and Tinkerbell 9111b51, so the fakes
// are only assumed to match those commits. The Rufio fake does not model Rufio's default of one reconcile at a time.
// testdata/crds.yaml has only the fields that the tests use.
package operators
