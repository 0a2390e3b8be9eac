package promises

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestReleasedLinks checks the pages and headings that released binaries, alerting rules, dashboards and charts name.
// They stay installed long after the pages have changed, and someone follows such a link during an incident.
func TestReleasedLinks(t *testing.T) {
	links := lines(t, "testdata/links.txt")
	if len(links) == 0 {
		t.Fatal("testdata/links.txt is empty")
	}
	for _, link := range links {
		path, anchor, _ := strings.Cut(link, "#")
		page, err := os.ReadFile(filepath.Join("..", "..", path))
		if err != nil {
			t.Errorf("the released link %s is broken: %v", link, err)
			continue
		}
		if anchor != "" && !slices.Contains(headingAnchors(string(page)), anchor) {
			t.Errorf("the released link %s is broken: the page has no such heading", link)
		}
	}
}

var pageLink = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)

// TestLinksInMessagesAreListed checks that links.txt has each page that a string in the product names, because errors and remedies
// reach notifications too. Package notify checks the runbook links that it builds from headings.
func TestLinksInMessagesAreListed(t *testing.T) {
	listed, found := lines(t, "testdata/links.txt"), 0
	for _, top := range []string{"cmd", "config", "controller", "fencing", "providers"} {
		err := filepath.WalkDir(filepath.Join("..", "..", top), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, link := range linksInStrings(source) {
				found++
				if !slices.Contains(listed, link) {
					t.Errorf("%s links to %s, so add that to testdata/links.txt", path, link)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found == 0 {
		t.Error("got no links in the product's strings, want some")
	}
}

// linksInStrings returns the pages that the string literals of a Go file name.
func linksInStrings(source []byte) (links []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
		if kind == token.STRING {
			links = append(links, pageLink.FindAllString(text, -1)...)
		}
	}
	return links
}

var markdownHeading = regexp.MustCompile(`(?m)^#+ +(.*)$`)

// headingAnchors returns the anchors of a page's headings. It is exact for headings without punctuation.
func headingAnchors(page string) (anchors []string) {
	for _, m := range markdownHeading.FindAllStringSubmatch(page, -1) {
		anchors = append(anchors, strings.ReplaceAll(strings.ToLower(m[1]), " ", "-"))
	}
	return anchors
}
