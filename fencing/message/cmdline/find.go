package cmdline

import (
	"regexp"
	"strings"
)

// command locates one stage of a pipeline in a text.
type command struct {
	program string
	// flagsEnd precedes end if the command has arguments after "--".
	start, flagsEnd, end int
	// offline is set if the command has no flags that select a cluster.
	offline        bool
	selectsCluster bool
}

var (
	// commandStart omits "kubectl config", which messages suggest only for a provider's cluster. To exempt any other
	// command for a different cluster, put it in quotation marks.
	commandStart = regexp.MustCompile("(?:^|[\\s(`])(" +
		`nodefence (?:capture|check|confirm-off|controller --config|drill|explain|fence|history|impact|init|manifests|notify test|` +
		`pause|pin|rehearse|release|replay|report|resume|retire|status|trust|watchdog (?:manifests|status|test))|` +
		`kubectl (?:-n|annotate|apply|cordon|create|delete|describe|drain|get|label|logs|patch|taint|uncordon|wait)|` +
		`helm upgrade)\b`)
	// argument matches a space and a shell word.
	argument = regexp.MustCompile(`^ (?:'[^']*'|"[^"\n]*"|\\'|[^\s'"(\x1b` + "`])+")

	// severalValues matches a placeholder such as NODE..., whose dots do not end a sentence.
	severalValues = regexp.MustCompile(`^[A-Z]+\.\.\.$`)

	operators = setOf("| &&")
	// prose holds the words with which a sentence continues after a command.
	prose = setOf("# after again and before first for if in instead lists names on or prints shows to until when with without")
	// valueFlags are the flags whose value could be mistaken for prose.
	valueFlags   = setOf("-n --namespace --config --values --group --install --resource-name")
	clusterFlags = setOf("--kubeconfig --context --kube-context")
)

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// find returns the commands in text, in order.
func find(text string) (all []command) {
	for from := 0; ; {
		at := commandStart.FindStringSubmatchIndex(text[from:])
		if at == nil {
			return all
		}
		c := command{start: from + at[2], end: from + at[3]}
		name := text[c.start:c.end]
		c.program, _, _ = strings.Cut(name, " ")
		c.offline = name == "nodefence watchdog manifests"
		c.readArguments(text, name[strings.LastIndex(name, " ")+1:])
		all = append(all, c)
		from = c.end
	}
}

// readArguments extends the command up to punctuation, an operator or prose. A node whose name looks like prose ends it
// early. That is harmless, because flags may precede arguments.
func (c *command) readArguments(text, previous string) {
	for {
		word := strings.TrimPrefix(argument.FindString(text[c.end:]), " ")
		if !severalValues.MatchString(word) {
			word = strings.TrimRight(word, ".,;:)")
		}
		isValue := valueFlags[previous] || clusterFlags[previous]
		if word == "" || operators[word] || prose[word] && !isValue {
			break
		}
		if word == "--" && c.flagsEnd == 0 {
			c.flagsEnd = c.end
		}
		c.selectsCluster = c.selectsCluster || clusterFlags[word]
		c.end += len(" " + word)
		previous = word
	}
	if c.flagsEnd == 0 {
		c.flagsEnd = c.end
	}
}
