// Command release builds the files of a release reproducibly: the same commit yields the same
// bytes. `make release` runs it. It only packages: the Makefile compiles the binaries, and config/
// defines the installation.
//
// It is a separate module, so that users of nodefence as a library do not depend on the image,
// chart and plugin tooling.
package main
