// Package ipmisim runs OpenIPMI's ipmi_sim (Debian 12's package openipmi, version 2.0.33) as the
// BMC of a lab machine. It shares no code with nodefence or go-ipmi. This version accepts cipher
// suite 3 and rejects 17.
//
// The simulator listens on loopback only, keeps its files in a temporary directory, and dies with
// the test process.
//
// ipmi_sim runs a script for each chassis command. The script forwards the command to the test
// process through two FIFOs. A response therefore shows the machine's current state, and a command
// is complete when it is answered.
//
// Faults of the machine belong in package lab.
package ipmisim
