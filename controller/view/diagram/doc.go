// Package diagram draws timelines: lanes of states and events on one time axis, as SVG or as text.
//
// It knows nothing about cases (see package inspect), does no I/O and reads no clock. All labels
// are escaped.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package diagram
