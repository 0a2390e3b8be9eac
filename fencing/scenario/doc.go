// Package scenario runs fencing.Decide in virtual time against simulated nodes, machines, BMCs and
// a control plane. A scenario is a text file: commands inject faults or advance time, and the
// transcript shows how nodefence responded.
//
// The package makes no fencing decisions, but safety.go checks them against the real state of the
// machine. It has no third-party dependencies, because the nodefence binary includes it.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package scenario
