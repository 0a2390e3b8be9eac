// Package promises holds the present source against what commit 55991fe did for those who use it: its commands,
// configurations, saved files, stored objects and exported names work with each later version. testdata has them as
// that commit wrote them, and is not to be brought up to date.
//
// A test that fails here shows a break. Only where the old result was wrong is a line taken out of testdata, or a
// story named in testdata/changed.txt.
package promises
