// Package setup turns inventories into a configuration, for nodefence init.
//
// Gather merges inventory entries into endpoints, Scanner reads their machines, Match pairs the
// machines with Nodes, NewPlan groups the pairs, and Plan.Draft writes the file. The caller
// supplies the accounts, and the certificates that the operator has accepted.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package setup
