// Package journal keeps what decisions were made from: the policy, the case and the
// observation, and what came of them. With it a decision that was made in the field can
// be made again elsewhere, by another version or under another policy.
//
// A journal is JSON, one decision a line, compressed as gzip does it: what follows one
// another is much alike, so that a decision costs little more than what changed, and
// anybody can read it without this program (docs/decisions/0016-journal-in-the-case.md).
//
// What lives here: the record, its form and its bounds. What must not: judgement (that is
// fencing's), I/O, clocks.
package journal
