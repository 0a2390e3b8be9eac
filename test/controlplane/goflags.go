package controlplane

import (
	_ "embed" // the Makefile reads the same file
	"slices"
	"strings"
)

//go:embed goflags
var goFlags string

// GoFlags are the flags with which all is compiled that the tests need, each quoted as GOFLAGS wants it.
func GoFlags() []string {
	return slices.DeleteFunc(strings.Split(goFlags, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}
