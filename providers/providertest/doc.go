// Package providertest is the conformance suite for the providers.Driver contract. It tests a
// driver against an endpoint that works, rejects requests, hangs, truncates responses or belongs to
// another machine.
//
// A driver's test passes a [Harness] to [Run]. Every result goes through the same checks: times
// within the call, bounded and clean raw text, no secrets, and no leaked goroutines or sessions.
//
// Harness.Lacks lists what a harness cannot simulate. The log repeats the reasons, so that a
// skipped test does not look like a passing one. Vendor-specific tests belong in the driver's own
// package.
//
// This package is meant for authors of drivers.
package providertest
