// Package cases reads stored cases cheaply: table columns for all of them, and full objects only on
// demand. It changes nothing. Packages inspect and ui present the results.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package cases
