// Package web serves the controller's HTTP endpoints. It handles access control, TLS and limits,
// but no content.
//
// Unless a path is listed as open, the API server must authorize the request (gate.go, review.go).
// Bearer tokens are encrypted in transit (certificate.go). Every resource is bounded, so that an
// unauthenticated client can neither exhaust the process nor delay its shutdown (server.go).
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package web
