// Package cases reads stored cases cheaply: table columns for all of them, and full objects only on
// demand or when they change. It changes nothing. Packages inspect and ui present the results.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package cases
