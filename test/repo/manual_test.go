package repo

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestManualIsShort bounds the path from a built image to a passed drill. TestManual in test/e2e runs its commands.
func TestManualIsShort(t *testing.T) {
	const maxCommands, maxHelmRuns, maxWords = 15, 3, 6000
	all := pages(t)
	_, install, found := strings.Cut(all["docs/manual/3-install.md"], "\n## Create a BMC account\n") // The section before it builds the image.
	if !found {
		t.Fatal("the installation has no section about the BMC account")
	}
	// A Helm run and the check on its line count as one command.
	commands := shellCommands(fileCheck.ReplaceAllString(install+all["docs/manual/4-tutorial.md"], "helm "))
	if len(commands) > maxCommands {
		t.Errorf("got %d commands, want at most %d:\n%s", len(commands), maxCommands, strings.Join(commands, "\n"))
	}
	count := func(prefix string) int {
		return len(slices.DeleteFunc(slices.Clone(commands), func(c string) bool { return !strings.HasPrefix(c, prefix) }))
	}
	if got := count("helm "); got > maxHelmRuns {
		t.Errorf("got %d Helm runs, want at most %d", got, maxHelmRuns)
	}
	// The path must not become short by dropping a safety step.
	for _, step := range []string{"nodefence pin ", "kubectl -n nodefence exec -it deployment/nodefence -- /nodefence capture ", "nodefence notify test ", "nodefence drill "} {
		if count(step) == 0 {
			t.Errorf("got no command that begins with %q, want one", step)
		}
	}
	words := 0
	for name, page := range all {
		if strings.HasPrefix(name, "docs/manual/") && name != "docs/manual/6-upgrade.md" {
			words += len(strings.Fields(page))
		}
	}
	if words > maxWords {
		t.Errorf("got %d words up to the production checklist, want at most %d", words, maxWords)
	}
}

func TestReadmeIsShort(t *testing.T) {
	const maxWords = 1050
	if got := len(strings.Fields(pages(t)["README.md"])); got > maxWords {
		t.Errorf("got %d words, want at most %d", got, maxWords)
	}
}

// Helm drops the first of two equal keys in a values file, which can be the pager's section. Only check notices that.
func TestEachHelmRunChecksItsValuesFirst(t *testing.T) {
	withValues := regexp.MustCompile(`helm (?:install|upgrade) .*?(?:-f|--values) (\S+)`)
	found := 0
	for name, page := range pages(t) {
		for _, line := range pastedLines(page) {
			run := withValues.FindStringSubmatch(line)
			if run == nil {
				continue
			}
			found++
			if want := "nodefence check cluster/values.yaml --file-only && helm upgrade --install "; !strings.Contains(line, want) || run[1] != "cluster/values.yaml" {
				t.Errorf("%s: got %q, want %q with the same file", name, line, want)
			}
		}
	}
	if found == 0 {
		t.Error("found no such command, so the pattern is wrong")
	}
}

var (
	fileCheck        = regexp.MustCompile(`nodefence check \S+ --file-only && helm `)
	shellBlock       = regexp.MustCompile("(?s)```sh\n(.*?)```")
	commandSeparator = regexp.MustCompile(`\n|&&|;`)
)

// shellCommands returns the commands in a page's sh blocks. A pipeline is one command.
func shellCommands(page string) (commands []string) {
	for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
		for _, command := range commandSeparator.Split(strings.ReplaceAll(block[1], "\\\n", ""), -1) {
			if command = strings.TrimSpace(command); command != "" {
				commands = append(commands, command)
			}
		}
	}
	return commands
}
