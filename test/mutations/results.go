package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// resultRow matches the rule, the check, the suite and the test in a row of results.md.
var resultRow = regexp.MustCompile(`(?m)^\| (S\d+) \| (.+?) \| (.+?) \((Test\w+).*\) \|$`)

// recordedTests returns, for each mutation, the test that detected it according to results.md. It omits
// the tests that no longer exist.
func recordedTests(dir string) (map[string]suite, error) {
	page, err := os.ReadFile(filepath.Join(dir, "test", "mutations", "results.md"))
	if err != nil {
		return nil, err
	}
	texts, err := testSources(dir)
	if err != nil {
		return nil, err
	}
	recorded := map[string]suite{}
	for _, row := range resultRow.FindAllStringSubmatch(string(page), -1) {
		rule, check, suiteName, testName := row[1], row[2], row[3], row[4]
		i := slices.IndexFunc(suites, func(s suite) bool { return s.name == suiteName })
		if i < 0 {
			continue
		}
		args := slices.DeleteFunc(slices.Clone(suites[i].args), func(arg string) bool {
			return isPackage(arg) && !bytes.Contains(texts[arg], []byte("\nfunc "+testName+"("))
		})
		if slices.ContainsFunc(args, isPackage) {
			recorded[rule+" "+check] = suite{suiteName, append(args, "-test.run", "^"+testName+"$")}
		}
	}
	return recorded, nil
}

func isPackage(arg string) bool { return strings.HasPrefix(arg, "./") }

// testSources returns the concatenated test files of each package in the suites.
func testSources(dir string) (map[string][]byte, error) {
	texts := map[string][]byte{}
	for _, s := range suites {
		for _, arg := range s.args {
			if !isPackage(arg) || texts[arg] != nil {
				continue
			}
			files, err := filepath.Glob(filepath.Join(dir, arg, "*_test.go"))
			if err != nil {
				return nil, err
			}
			for _, file := range files {
				body, err := os.ReadFile(file)
				if err != nil {
					return nil, err
				}
				texts[arg] = append(texts[arg], body...)
			}
		}
	}
	return texts, nil
}
