// Package cases reads stored cases cheaply: table columns for all of them, and full objects only on
// demand. It changes nothing. Packages inspect and page present the results.
package cases
