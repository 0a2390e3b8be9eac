// Package check implements the commands that test a configuration against the real cluster, machines and notification
// channels: check, rehearse, capture and notify test. It also lists the drivers.
package check
