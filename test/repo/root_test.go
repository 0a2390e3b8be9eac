// Package repo checks the repository itself: its import rules, module versions, documentation and release notes.
package repo

// root is the directory in which each test runs. TestMain must not change to it, because go test would not record that change,
// and would keep a cached result after a file has changed.
const root = "../.."
