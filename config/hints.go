package config

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"
)

// This file turns common typing mistakes into hints. No hint repeats a value that may be a secret.

// syntaxAdvice maps messages of the YAML parser to their usual cause.
var syntaxAdvice = []struct{ says, advice string }{
	{"could not find expected ':'", "; write each field as a name, a colon, a space and a value"},
	{"found unexpected end of stream", "; a quote is opened here and not closed"},
	{"mapping values are not allowed", "; check the indentation, and put quotes around values that contain a colon"},
	{"did not find expected key", "; check the indentation: the fields of a mapping must start in the same column"},
	{"did not find expected '-' indicator", "; check the indentation: the items of a list must start in the same column"},
}

func adviceFor(err error) string {
	for _, a := range syntaxAdvice {
		if strings.Contains(err.Error(), a.says) {
			return a.advice
		}
	}
	return ""
}

var (
	// noSpaceAfterColon matches a field without a space after its colon, but not a URL.
	noSpaceAfterColon = regexp.MustCompile(`^\s*(- )?[A-Za-z][\w.-]*:[^\s/]`)
	// bareIPv6 matches an unquoted [address]:port, which YAML parses as a list.
	bareIPv6 = regexp.MustCompile(`:\s+\[[0-9A-Fa-f:]+\]:\d`)
	// bareTemplate matches an unquoted template value.
	bareTemplate = regexp.MustCompile(`^[^"'#]*:\s+[^"'#]*\{\{`)
)

// diagnoseSyntax returns a hint for a syntax error that is hard to see, and its line. It also
// checks the preceding line, because the parser may notice the error one line late.
func diagnoseSyntax(data []byte, line int) (cause string, at int) {
	lines := strings.SplitN(string(data), "\n", line+1)
	for at = min(line, len(lines)); at >= max(1, line-1); at-- {
		text := lines[at-1]
		switch {
		case pasteHint(text) != "":
			return pasteHint(text), at
		case strings.Contains(text, "\t"):
			return "; this line has a tab, so replace it with spaces", at
		case bareTemplate.MatchString(text):
			return "; put the template ({{ … }}) in quotes", at
		case bareIPv6.MatchString(text):
			return "; put quotes around an address that contains brackets", at
		case noSpaceAfterColon.MatchString(text):
			return "; add a space after the colon of each field", at
		}
	}
	return "", line
}

// pasteHint returns a hint if a line shows that it was copied from a web page.
func pasteHint(line string) string {
	switch {
	case strings.HasPrefix(strings.TrimSpace(line), "```"):
		return "; remove the ```, which is Markdown copied from a page"
	case strings.ContainsFunc(line, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsSpace(r) }):
		return "; this line has a non-ASCII space, probably copied from a web page, so retype it"
	}
	return ""
}

// missingSpaceHint returns a hint if n is one of the fields, written without a space after the
// colon.
func missingSpaceHint(n *yaml.Node, fields []string) string {
	if n.Kind != yaml.ScalarNode {
		return ""
	}
	for _, name := range fields {
		if strings.HasPrefix(n.Value, name+":") {
			return fmt.Sprintf("; add a space after %q", name+":")
		}
	}
	return ""
}

// mappingSpaceHint returns a hint if n is a mapping that was parsed as a string, for lack of spaces
// after its colons.
func mappingSpaceHint(n *yaml.Node) string {
	if n.Kind == yaml.ScalarNode && noSpaceAfterColon.MatchString(n.Value) {
		return "; add a space after the colon of each name"
	}
	return ""
}

// indentationHint returns a hint if v, the value of an unknown field of t, looks like an entry of
// one of t's maps.
func indentationHint(t reflect.Type, v *yaml.Node) string {
	for i := range t.NumField() {
		f := t.Field(i)
		switch {
		case f.Type.Kind() != reflect.Map:
		case v.Kind == yaml.ScalarNode && f.Type.Elem().Kind() == reflect.String, v.Kind == yaml.MappingNode && startsWithFieldOf(f.Type.Elem(), v):
			return fmt.Sprintf("; if it belongs under %q, check the indentation", fieldName(f))
		}
	}
	return ""
}

// startsWithFieldOf reports whether the first key of n is a field of t.
func startsWithFieldOf(t reflect.Type, n *yaml.Node) bool {
	if t.Kind() != reflect.Struct || len(n.Content) == 0 {
		return false
	}
	_, known := fieldByName(t, n.Content[0].Value)
	return known
}

// unquotedTemplateHint returns a hint if n may be an unquoted {{ … }}, which YAML parses as a
// mapping.
func unquotedTemplateHint(n *yaml.Node) string {
	if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 {
		return "; put the template ({{ … }}) in quotes"
	}
	return ""
}

// nodeNameProblem returns the message for an invalid Node name.
func nodeNameProblem(name string) string {
	if lower := strings.ToLower(name); lower != name && len(validation.IsDNS1123Subdomain(lower)) == 0 {
		return fmt.Sprintf("is not a valid Node name, because Node names are lower case; did you mean %q?", lower)
	}
	return "is not a valid Node name"
}

var (
	fourNumbers = regexp.MustCompile(`^(\d+\.){3}\d+$`)
	// fewNumbers matches an incomplete IP address. A single number may be a machine ID.
	fewNumbers = regexp.MustCompile(`^\d+(\.\d+){1,2}\.?$`)
	halfURL    = regexp.MustCompile(`^https?(//|:/[^/])`)
)

const maxPort = 1<<16 - 1

// checkAddressSyntax returns an error if the address is malformed for every driver.
func checkAddressSyntax(address string) error {
	scheme, rest, isURL := strings.Cut(address, "://")
	if isURL {
		if meant := suggest(strings.ToLower(scheme), []string{"https", "http"}); meant != "" {
			return fmt.Errorf("the address begins with %s://%s", clip(scheme), meant)
		}
	} else {
		rest = address
	}
	if halfURL.MatchString(address) {
		return errors.New("the address is a malformed URL; begin it with https://")
	}
	if network, err := netip.ParsePrefix(rest); err == nil {
		return fmt.Errorf("the address has a network mask; use %s without the mask", network.Addr())
	}
	host, _, _ := strings.Cut(rest, "/")
	if strings.Trim(host, "0123456789.,;") == "" && strings.ContainsAny(host, ",;") {
		return fmt.Errorf("%s contains a comma or semicolon; specify one address, with dots between its parts", clip(host))
	}
	host, port, _ := strings.Cut(host, ":")
	if n, err := strconv.Atoi(port); err == nil && n > maxPort {
		return fmt.Errorf("the address has the port %s, but the highest port is %d", clip(port), maxPort)
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	if fewNumbers.MatchString(host) {
		return fmt.Errorf("%s is not an IP address; it must have four parts, such as 10.0.0.31", clip(host))
	}
	if fourNumbers.MatchString(host) {
		return fmt.Errorf("%s is not an IP address; each part must be a number from 0 to 255, without leading zeros", clip(host))
	}
	return nil
}

// isRange reports whether s is an IP range, such as 10.0.0.1-10.0.0.9 or 10.0.0.1-9.
func isRange(s string) bool {
	from, to, dash := strings.Cut(s, "-")
	_, err := netip.ParseAddr(strings.TrimSpace(from))
	return dash && err == nil && strings.Trim(to, " .:0123456789abcdefABCDEF") == ""
}

// rangeError returns an error that shows how to write the IP range s as networks.
func rangeError(s string) error {
	begin, end, _ := strings.Cut(s, "-")
	from, err := netip.ParseAddr(strings.TrimSpace(begin))
	if err != nil {
		return err
	}
	end = strings.TrimSpace(end)
	if !strings.ContainsAny(end, ".:") {
		begin = from.String()
		end = begin[:strings.LastIndexAny(begin, ".:")+1] + end
	}
	to, err := netip.ParseAddr(end)
	if err != nil || to.BitLen() != from.BitLen() || to.Less(from) {
		return errors.New("is a range; write it as networks, such as 10.0.0.0/28")
	}
	if networks := coveringNetworks(from, to); len(networks) <= maxNetworks {
		return errors.New("is a range; write it as networks: " + strings.Join(networks, ", "))
	}
	around := netip.PrefixFrom(from, from.BitLen())
	for !around.Contains(to) {
		around = netip.PrefixFrom(from, around.Bits()-1).Masked()
	}
	return fmt.Errorf("is a range; write it as a network: %s covers the whole range", around)
}

// maxNetworks is the most networks that rangeError lists.
const maxNetworks = 3

// coveringNetworks returns the networks that cover the range exactly. It stops once it has more
// than maxNetworks.
func coveringNetworks(from, to netip.Addr) (networks []string) {
	for from.IsValid() && !to.Less(from) && len(networks) <= maxNetworks {
		widest := netip.PrefixFrom(from, from.BitLen())
		for bits := widest.Bits() - 1; bits >= 0; bits-- {
			wider := netip.PrefixFrom(from, bits)
			if wider.Masked().Addr() != from || to.Less(lastAddress(wider)) {
				break
			}
			widest = wider
		}
		networks = append(networks, widest.String())
		from = lastAddress(widest).Next()
	}
	return networks
}

func lastAddress(network netip.Prefix) netip.Addr {
	bytes := network.Addr().AsSlice()
	for bit := network.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 1 << (7 - bit%8)
	}
	addr, _ := netip.AddrFromSlice(bytes) // The length is valid.
	return addr
}
