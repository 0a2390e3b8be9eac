//go:build race

package simulation

// raceDetector reports whether the race detector is enabled, which makes the tests much slower.
const raceDetector = true
