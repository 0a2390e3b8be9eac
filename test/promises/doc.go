// Package promises tests the current source against two released baselines: their commands,
// configurations, saved files, stored objects and exported Go names must keep working.
//
// testdata holds the baseline of commit 55991fe, and testdata/c2ee4c6 the files that differ at
// that commit. Do not update them: a failing test here is a compatibility break. Only the
// correction of a wrong result removes a line, or adds a scenario to testdata/changed.txt.
//
// testdata/added.txt lists the Go names that have been exported on purpose since then.
package promises
