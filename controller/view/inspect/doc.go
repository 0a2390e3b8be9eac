// Package inspect builds the views of stored objects: the status of the cluster, why a node was or
// was not fenced, the history, and the report of a case. Each view has a stable JSON form and a
// [document.Document].
//
// The package does no I/O. Objects may come from another version or have been edited, so views
// tolerate missing fields and show unknown values unchanged.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package inspect
