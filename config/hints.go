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

// What people type by mistake, and what they probably meant. None of it repeats a value that may be a secret.

// syntaxAdvice says what mostly is behind a message of the parser.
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
	// noBlank finds a field whose colon is followed by its value at once; a URL has a slash there.
	noSpaceAfterColon = regexp.MustCompile(`^\s*(- )?[A-Za-z][\w.-]*:[^\s/]`)
	// bareIPv6 finds an address in brackets with a port, which YAML takes for a list.
	bareIPv6 = regexp.MustCompile(`:\s+\[[0-9A-Fa-f:]+\]:\d`)
	// bareTemplate finds a template as a value that has no quotes.
	bareTemplate = regexp.MustCompile(`^[^"'#]*:\s+[^"'#]*\{\{`)
)

// strange names what the parser's message leaves out, and no editor shows, without repeating anything, and where it is: in
// the line of an error, or in the one before, where the parser sees it only then.
func diagnoseSyntax(data []byte, line int) (cause string, at int) {
	lines := strings.SplitN(string(data), "\n", line+1)
	for at = min(line, len(lines)); at >= max(1, line-1); at-- {
		text := lines[at-1]
		switch {
		case strings.HasPrefix(strings.TrimSpace(text), "```"):
			return "; remove the ```, which is Markdown copied from a page", at
		case strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsSpace(r) }):
			return "; this line has a non-ASCII space, probably copied from a web page, so retype it", at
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

// missingBlank tells whether a text is one of the fields whose colon has no blank after it.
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

// gluedColon tells whether a text in the place of a mapping is one whose colons have no blank after them.
func mappingSpaceHint(n *yaml.Node) string {
	if n.Kind == yaml.ScalarNode && noSpaceAfterColon.MatchString(n.Value) {
		return "; add a space after the colon of each name"
	}
	return ""
}

// misplaced tells whether a value with an unknown name is an item of a mapping beside it, that has lost its place.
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

// holds tells whether a mapping has the fields of a type.
func startsWithFieldOf(t reflect.Type, n *yaml.Node) bool {
	if t.Kind() != reflect.Struct || len(n.Content) == 0 {
		return false
	}
	_, known := fieldByName(t, n.Content[0].Value)
	return known
}

// unquoted tells whether a mapping is a template without its quotes: YAML takes {{ … }} for one.
func unquotedTemplateHint(n *yaml.Node) string {
	if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 {
		return "; put the template ({{ … }}) in quotes"
	}
	return ""
}

// notNode says what is wrong with the name of a Node.
func nodeNameProblem(name string) string {
	if lower := strings.ToLower(name); lower != name && len(validation.IsDNS1123Subdomain(lower)) == 0 {
		return fmt.Sprintf("is not a valid Node name, because Node names are lower case; did you mean %q?", lower)
	}
	return "is not a valid Node name"
}

var (
	fourNumbers = regexp.MustCompile(`^(\d+\.){3}\d+$`)
	// fewNumbers are an IP address that is not complete: a number alone may be the ID of a machine.
	fewNumbers = regexp.MustCompile(`^\d+(\.\d+){1,2}\.?$`)
	halfURL    = regexp.MustCompile(`^https?(//|:/[^/])`)
)

const maxPort = 1<<16 - 1

// mistyped tells why an address can lead nowhere, whatever the driver.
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
	if fewNumbers.MatchString(host) {
		return fmt.Errorf("%s is not an IP address; it must have four parts, such as 10.0.0.31", clip(host))
	}
	if _, err := netip.ParseAddr(host); err != nil && fourNumbers.MatchString(host) {
		return fmt.Errorf("%s is not an IP address; each part must be a number from 0 to 255, without leading zeros", clip(host))
	}
	return nil
}

// isRange tells whether a text is two addresses with a dash between, or an address and the end of another.
func isRange(s string) bool {
	from, to, dash := strings.Cut(s, "-")
	_, err := netip.ParseAddr(strings.TrimSpace(from))
	return dash && err == nil && strings.Trim(to, " .:0123456789abcdefABCDEF") == ""
}

// asNetworks says how a range of addresses is written as networks.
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

// mostNetworks is how many are written down for people.
const maxNetworks = 3

// cover gives the networks that are a range of addresses together, or more than anybody wants to write.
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

// last gives the last address of a network.
func lastAddress(network netip.Prefix) netip.Addr {
	bytes := network.Addr().AsSlice()
	for bit := network.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 1 << (7 - bit%8)
	}
	addr, _ := netip.AddrFromSlice(bytes) // it has the length of one
	return addr
}
