// Package journal records the input and the outcome of decisions, so that they can be replayed by
// another version or under another policy.
//
// A journal is gzip-compressed JSON with one decision per line. Consecutive decisions are similar,
// so each adds little, and standard tools can read it (docs/cases.md#read-the-journal).
// The JSON tags of Decision and of the types it contains define the format.
//
// The journal is stored in the case, because a separate object would add a write before every action,
// and an external log may be unavailable. Another policy is replayed afterwards and never runs beside
// the active one, so no controller can mistake its result for a real decision.
//
// The package makes no decisions, does no I/O and reads no clock.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package journal
