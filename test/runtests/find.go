package main

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// test is a test function or a fuzz target.
type test struct {
	// pkg is a relative path, such as ./fencing.
	pkg, name string
	// tag is the build constraint of its file, or empty.
	tag string
}

var (
	testFunction    = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(\w+ \*testing\.[TF]\)`)
	buildConstraint = regexp.MustCompile(`^//go:build (.+)`)
)

// systemTags are the build constraints that need no flag.
var systemTags = []string{"unix", "linux"}

// findTests returns the tests of a module. Unlike go test -list, it compiles nothing.
func findTests(module fs.FS) (tests []test, err error) {
	err = fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if entry.IsDir() {
			_, notAModule := fs.Stat(module, path.Join(name, "go.mod"))
			if notAModule == nil || entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".") {
				return fs.SkipDir
			}
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		source, err := fs.ReadFile(module, name)
		if err != nil {
			return err
		}
		tag := ""
		if match := buildConstraint.FindSubmatch(source); match != nil && !slices.Contains(systemTags, string(match[1])) {
			tag = string(match[1])
		}
		for _, match := range testFunction.FindAllSubmatch(source, -1) {
			tests = append(tests, test{pkg: "./" + path.Dir(name), name: string(match[1]), tag: tag})
		}
		return nil
	})
	return tests, err
}
