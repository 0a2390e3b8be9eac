// Package cmdline adapts the shell commands that nodefence prints, so that they address the cluster that the user selected.
//
// Many commands are part of a message that the controller has stored, possibly in another version. This package
// therefore finds them in text.
package cmdline

import (
	"regexp"
	"slices"
	"strings"
)

// plainWord excludes a word that ends in punctuation, which would be taken for the end of a sentence.
var plainWord = regexp.MustCompile(`^[\w./:@%+=-]*[\w/-]$`)

// Quote returns s as one word of a POSIX shell or zsh.
func Quote(s string) string {
	expandsInZsh := strings.HasPrefix(s, "=")
	if plainWord.MatchString(s) && !expandsInZsh {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

var shellWord = regexp.MustCompile(`(?:'[^']*'|\\'|\S)+`)

// SplitAtFlags splits a command before each long flag and each operator, but never inside a quoted word.
func SplitAtFlags(command string) (parts []string) {
	for i, word := range shellWord.FindAllString(command, -1) {
		if i == 0 || operators[word] || strings.HasPrefix(word, "--") {
			parts = append(parts, word)
		} else {
			parts[len(parts)-1] += " " + word
		}
	}
	return parts
}

// Cluster holds the values of --kubeconfig and --context. Each may be empty.
type Cluster struct{ Kubeconfig, Context string }

// AddFlags adds the cluster's flags to each command in text that accepts them, unless it already selects a cluster.
func (c Cluster) AddFlags(text string) string {
	if c == (Cluster{}) {
		return text
	}
	var b strings.Builder
	copied := 0
	for _, found := range find(text) {
		if found.offline || found.selectsCluster {
			continue
		}
		b.WriteString(text[copied:found.flagsEnd])
		b.WriteString(c.flags(found.program))
		copied = found.flagsEnd
	}
	return b.String() + text[copied:]
}

// AddFlagsToEach returns a copy of texts, with AddFlags applied to each.
func (c Cluster) AddFlagsToEach(texts []string) []string {
	texts = slices.Clone(texts)
	for i := range texts {
		texts[i] = c.AddFlags(texts[i])
	}
	return texts
}

func (c Cluster) flags(program string) (flags string) {
	if c.Kubeconfig != "" {
		flags = " --kubeconfig " + Quote(c.Kubeconfig)
	}
	switch {
	case c.Context == "":
		return flags
	case program == "helm":
		return flags + " --kube-context " + Quote(c.Context)
	}
	return flags + " --context " + Quote(c.Context)
}

// Cut splits text around its first pipeline that selects a cluster, and drops the punctuation that follows it. Without such a
// pipeline, before is the whole text. Print the pipeline on one line, because its first part alone would address another cluster.
func Cut(text string) (before, pipeline, after string) {
	all := find(text)
	first := 0
	selects := false
	for i, stage := range all {
		selects = selects || stage.selectsCluster
		if i+1 < len(all) && operators[strings.TrimSpace(text[stage.end:all[i+1].start])] {
			continue
		}
		if selects {
			start := all[first].start
			return strings.TrimRight(text[:start], " `"), text[start:stage.end], strings.TrimLeft(text[stage.end:], " `.,;")
		}
		first = i + 1
	}
	return text, "", ""
}
