// Package ui renders nodefence's read-only web pages: the nodes by failure domain, the cases with
// their evidence, and the outages in each namespace. Package web controls access to them.
//
// A page needs no script, external resource or mouse; refresh.js makes a refresh less disruptive, and copies commands. Its data
// comes from the API server (source.go), so that all replicas agree, and is joined with the replica's cached Nodes (fleet.go).
// Package inspect sorts the open cases, for the overview and the status command alike.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package ui
