// Package promises tests the current source against eight released baselines: their commands,
// configurations, saved files, stored objects and exported Go names must keep working.
//
// testdata holds the baseline of commit 55991fe, and its directories c2ee4c6, 9a4d9be, 49b2b6c6, ac2b68ba, cabec881,
// 75d9d70c and da680f0b the files that differ at those commits. Do not update them: a failing test here is a compatibility break.
// Only the correction of a wrong result removes a line, or adds a scenario to testdata/changed.txt.
//
// testdata/added.txt lists the Go names that have been exported on purpose since then.
package promises
