package controlplane

import (
	_ "embed" // the Makefile reads the same file
	"slices"
	"strings"
)

//go:embed goflags
var goFlags string

// GoFlags returns the compiler flags for everything that tests build, quoted for GOFLAGS.
func GoFlags() []string {
	return slices.DeleteFunc(strings.Split(goFlags, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}
