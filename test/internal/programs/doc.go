// Package programs finds, installs or builds the programs that tests run: Kubernetes, etcd, their
// supporting programs, and nodefence.
//
// It imports only the standard library, so that `make test` can report its
// progress before client-go is compiled. Package controlplane runs the programs.
package programs
