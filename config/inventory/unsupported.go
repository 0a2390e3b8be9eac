package inventory

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

// This file recognises configuration files that have addresses but are not inventories. The plain list reader would
// take every address in them for a BMC's.

var (
	errPacemaker = errors.New(`is Pacemaker's fencing configuration, which init cannot read; copy each node's name and BMC address ` +
		`to a CSV file with the header "node,BMC address"`)
	errAssignments = errors.New("consists of key = value settings, as in Terraform, TOML or shell variables, which init cannot read; " +
		"convert it to JSON or CSV")

	// stonithResource matches a fencing device in the output of pcs and crm, or a command that creates one.
	stonithResource = regexp.MustCompile(`(?m)^\s*(Resource: \S+ \(class=stonith |primitive \S+ stonith:|(sudo )?pcs (-f \S+ )?stonith create )`)
	assignment      = regexp.MustCompile(`^(?:export\s+)?["']?([\w.-]+)["']?\s*:?=\s*(.*)$`)
	laterAssignment = regexp.MustCompile(`[\s,;][\w.-]+\s*=`)
)

// checkSupported returns an error if the text is such a configuration file.
func checkSupported(text string) error {
	switch {
	case strings.Contains(text, "stonith") && stonithResource.MatchString(text):
		return errPacemaker
	case strings.Contains(text, ":vars]"): // Ansible's INI has assignments too.
	case resemblesSettings(text):
		return errAssignments
	}
	return nil
}

// resemblesSettings reports whether the first lines assign a list or a block to a key, or are mostly assignments. A list
// of lines such as node-1=10.0.0.11 does not count.
func resemblesSettings(text string) bool {
	const maxLines = 1000
	lines, assignments, hasSetting := 0, 0, false
	addresses := map[string]string{} // by key
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if strings.Trim(line, "{}[](),;") == "" || line[0] == '#' || line[0] == '[' || strings.HasPrefix(line, "//") {
			continue
		}
		if lines++; lines > maxLines {
			break
		}
		hasSetting = hasSetting || strings.HasSuffix(line, "{")
		parts := assignment.FindStringSubmatch(line)
		if parts == nil {
			continue
		}
		key, value := parts[1], parts[2]
		if opensCollection(value) {
			return true
		}
		if laterAssignment.MatchString(value) { // a row, as in name=node-1 bmc=10.0.0.11
			continue
		}
		assignments++
		words := strings.FieldsFunc(value, func(r rune) bool { return isBlank(r) || strings.ContainsRune(`"',;`, r) })
		if len(words) > 0 && (isLiteral(words[0]) || isQualifiedName(words[0])) {
			earlier, repeated := addresses[key]
			hasSetting = hasSetting || namesSetting(key) || repeated && earlier != words[0]
			addresses[key] = words[0]
		}
	}
	return hasSetting && assignments > 0 && 2*assignments >= lines
}

// opensCollection reports whether a value starts a list, a map or a call, as opposed to an address such as [2001:db8::1].
func opensCollection(value string) bool {
	address, _, _ := strings.Cut(value, "]")
	isIPv6 := strings.Contains(address, ":") && isIP(address)
	return collectionStart.MatchString(value) && !isIPv6
}

var (
	collectionStart = regexp.MustCompile(`^(\[|\{([^{]|$)|\w*\(\s*($|[\[{"'\d]))`)
	// numberedName matches a host name with underscores, such as k8s_worker_1.
	numberedName = regexp.MustCompile(`^\w*\d$`)
)

// namesSetting reports whether the key of an address is one such as gateway or node1_ip, as opposed to a host name.
func namesSetting(key string) bool {
	title := classify(key)
	switch {
	case isNumberedBMC(key), isBMCHostName(key) && !title.saysAddress:
		return false
	case title.exact, strings.EqualFold(key, "domain"):
		return true
	case strings.Contains(key, "_"):
		words, _ := splitTitle(key)
		return !numberedName.MatchString(key) || slices.ContainsFunc(words, func(word string) bool { return vocabulary[word] == addressWord })
	}
	return false
}
