package repo

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// unportable lists what fails in an interactive zsh with default options, or with the BSD tools of a Mac. Each pattern is matched
// against a command without its quoted text.
var unportable = []struct{ why, pattern, example string }{
	{"in zsh, read -p leaves the variable empty", `\bread( -\w+)* -\w*p\b`, `read -rsp "Password: " password`},
	{"only sed -i.SUFFIX works with both GNU and BSD sed", `\bsed\b[^|]* (-[a-zA-Z]*i( |$)|--in-place)`, `sed -E -i 's/a/b/' file`},
	{"an interactive zsh has no comments", `(^|\s)#`, `make demo # the node's failover`},
	{"zsh rejects an unquoted pattern that matches no file", `\w\[|\w\?|=\S*\*`, `helm upgrade --set secrets[0]=bmc`},
	{"zsh expands a word that begins with =", ` =\S`, `test a == b`},
	{"a Mac may lack this GNU tool or option", `(^|[|&] )(sha256sum|timeout|base64 -w|date -d|grep -\w*P|stat -c)`, `cat file | base64 -w0`},
}

var (
	quotedText = regexp.MustCompile(`'[^']*'|"[^"]*"`)
	codeSpan   = regexp.MustCompile("`([^`]+)`")
	// knownProgram distinguishes commands from other code outside a shell block.
	knownProgram = regexp.MustCompile(`^(\w+=\S* )*(bin/)?(nodefence|kubectl|helm|make|go|git|docker|skopeo|curl|openssl|ssh|ipmitool|` +
		`aws|az|gcloud|govc|openstack|pveum|virsh|ceph|systemctl|sudo|export|echo|printf|cat|read|sed|grep|base64|sha256sum) `)
)

// pastedLines returns the lines of a page's shell blocks, and the commands in its other code.
func pastedLines(page string) (lines []string) {
	language, fenced := "", false
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", "")) {
		text := strings.TrimSpace(line)
		inShellBlock := language == "sh" || language == "bash"
		inCode := fenced || strings.HasPrefix(line, "    ")
		switch {
		case strings.HasPrefix(text, "```"):
			language = strings.TrimPrefix(text, "```")
			fenced = !fenced
		case inShellBlock, inCode && knownProgram.MatchString(text):
			lines = append(lines, text)
		default:
			for _, span := range codeSpan.FindAllStringSubmatch(text, -1) {
				if knownProgram.MatchString(span[1]) {
					lines = append(lines, span[1])
				}
			}
		}
	}
	return lines
}

func TestCommandsWorkInZshAndWithBSDTools(t *testing.T) {
	t.Chdir(root)
	all := pages(t)
	for name, prefix := range map[string]string{"config/chart/README.md": "", "config/chart/templates/NOTES.txt": "```\n"} {
		body, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all[name] = prefix + string(body)
	}
	for _, rule := range unportable {
		pattern := regexp.MustCompile(rule.pattern)
		breaks := func(line string) bool { return pattern.MatchString(quotedText.ReplaceAllString(line, "''")) }
		if !breaks(rule.example) {
			t.Errorf("the pattern %s misses %s", pattern, rule.example)
		}
		for name, page := range all {
			for _, line := range pastedLines(page) {
				if breaks(line) {
					t.Errorf("%s: %s: %s", name, rule.why, line)
				}
			}
		}
	}
}

// Without bracketed paste, a prompt reads the block's next command as its answer.
func TestNoCommandFollowsAPrompt(t *testing.T) {
	t.Chdir(root)
	continuations := strings.NewReplacer("\\\n", "", "&&\n", "&& ", "|\n", "| ")
	prompt := regexp.MustCompile(`(?m)^.*(\bread -\w*s|nodefence pin .*--write|nodefence init .*--account).*\n\s*\S`)
	for name, page := range pages(t) {
		for _, block := range shellBlock.FindAllStringSubmatch(page, -1) {
			for _, found := range prompt.FindAllString(continuations.Replace(block[1]), -1) {
				if !strings.Contains(found, "--unverified") {
					t.Errorf("%s: got a command after a prompt, want them joined with &&:\n%s", name, block[1])
				}
			}
		}
	}
}

// With a selector, kubectl logs stops at the first pod that is on a dead node or has not started, and so can omit the leader's log.
func TestLogCommandsReadEveryReachablePod(t *testing.T) {
	t.Chdir(root)
	texts := pages(t)
	for _, name := range []string{"config/alerts/nodefence.rules", "config/chart/templates/NOTES.txt", "config/chart/README.md"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(text)
	}
	withSelector := regexp.MustCompile("kubectl [^`\n]*\\blogs\\b[^`\n]* (-l|--selector)\\b[^`\n]*")
	found := 0
	for name, text := range texts {
		for _, command := range withSelector.FindAllString(text, -1) {
			found++
			if !strings.Contains(command, "--ignore-errors") {
				t.Errorf("%s: the command lacks --ignore-errors: %s", name, command)
			}
		}
	}
	if found == 0 {
		t.Error("found no such command, so the pattern is wrong")
	}
}
