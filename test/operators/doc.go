// Package operators tests the drivers metal3, kubevirt and tinkerbell against a real Kubernetes API server. Small fakes
// of the operators control lab machines. Each driver's table of states is tested in the driver's own package.
//
// The fakes follow these sources, and have the default number of workers:
//
//   - kubevirt/kubevirt at d923fdb: pkg/virt-api/rest/lifecycle.go, and 3 --vm-controller-threads;
//   - metal3-io/baremetal-operator at 02aa505: manageHostPower, and the lowest default --controller-concurrency of 2;
//   - Ironic 29.0.5: conductor/manager.py, conductor/utils.py and drivers/modules/redfish/power.py;
//   - metal3-io/cluster-api-provider-metal3 at 2f6d76b: Update and setHostSpec;
//   - tinkerbell/tinkerbell at 9111b51: rufio/internal/controller, and 1 --rufio-max-concurrent-reconciles for each of
//     its controllers.
//
// Each fake manages one machine. A test simulates other machines by occupying workers. providers/kubeapi tests 50
// machines in virtual time. testdata/crds.yaml has only the fields that the tests use.
package operators
