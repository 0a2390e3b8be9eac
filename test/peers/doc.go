// Package peers finds the third-party programs that the tests use, such as OpenIPMI's simulator, ipmitool,
// fence agents and Alertmanager, and reserves ports for programs to listen on.
//
// A test that needs a program has the build tag integration, and starts with:
//
//	sim := peers.Require(t, "ipmi_sim")
//
// A missing program is installed from its Debian package if the test runs as root, apt-get exists and
// NODEFENCE_INSTALL is not "no". Otherwise the test is skipped with a reason that starts with [Prefix], and
// its name is appended to the file that NODEFENCE_NOT_RUN names, if any. If CI
// is set, a missing program fails the test, so that a pipeline cannot pass by skipping.
//
// The code that runs a program belongs with its simulator or test.
package peers
