// Package rehearsal simulates the failure of a healthy node from live data, without changing the
// cluster or the machine. It reads both with the controller's own code (collect.go), and lets
// package fencing decide the outcome in a scenario (simulate.go).
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package rehearsal
