package inventory

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/nodefence/nodefence/providers/textfile"
)

// This file recognises values by their form.

var (
	hostName   = regexp.MustCompile(`^\w[\w-]*(\.\w[\w-]*)*\.?$`)
	urlStart   = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+-]{0,30}://`)
	systemPath = regexp.MustCompile(`^[\w./~-]*/redfish/v1/Systems(/([\w.~:+-]|%[0-9A-Fa-f]{2})+)+`)
	// subresource matches the parts of a ComputerSystem that a copied link may lead to.
	subresource = regexp.MustCompile(`(/Systems/.+?)/(Actions|Bios|BootOptions|EthernetInterfaces|LogServices|Memory|NetworkInterfaces|Oem|Processors|SecureBoot|SimpleStorage|Storage|VirtualMedia)(/.*)?$`)
	// roundedNumber is a large number as spreadsheets show it, without its last digits.
	roundedNumber = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d+$`)

	placeholders = []string{"", "n/a", "n.a.", "na", "none", "null", "nil", "tbd", "todo", "?", "x", "unknown", "#n/a", "#ref!", "#value!", "#name?", "dhcp", "auto", "pending",
		textfile.Lost} // a dash or a no-break space in another encoding
	yesNoValues    = map[string]bool{"yes": true, "y": true, "true": true, "enabled": true, "on": true, "no": false, "n": false, "false": false, "disabled": false, "off": false}
	privateDomains = []string{"lan", "local", "localdomain", "internal", "lab", "home", "corp", "test", "example", "intern", "private", "mgmt", "oob"}
	publicDomains  = []string{"com", "net", "org", "edu", "gov", "mil", "int", "info", "biz", "cloud", "dev", "arpa"}
)

// systemIn returns the ComputerSystem path at the start of path, or "". A system's ID may have several segments.
func systemIn(path string) string {
	return subresource.ReplaceAllString(systemPath.FindString(path), "$1")
}

// isBlank includes the invisible characters that come along with text copied from web pages.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

func isPlaceholder(value string) bool {
	return slices.Contains(placeholders, strings.Trim(strings.ToLower(value), "-:—–"))
}

func isYesNo(value string) bool {
	_, ok := yesNoValues[strings.ToLower(value)]
	return ok
}

// isNodeName excludes row numbers, and text that could carry credentials or control characters.
func isNodeName(value string) bool {
	return len(value) <= 253 && strings.Trim(value, "#0123456789") != "" && !strings.ContainsAny(strings.TrimSuffix(value, ":"), "@=") &&
		!strings.ContainsFunc(value, unicode.IsControl)
}

// isLogin excludes values such as "root/password".
func isLogin(value string) bool { return !strings.ContainsAny(value, "/:;,| \t\n") }

// isLiteral reports whether a value starts with an IP address, a forwarded port or a URL.
func isLiteral(value string) bool {
	return isIP(value) || forwardedPort.MatchString(value) || strings.Contains(value, "://") && urlStart.MatchString(value)
}

// forwardedPort matches the local end of a tunnel to a BMC.
var forwardedPort = regexp.MustCompile(`(?i)^localhost:\d{1,5}(/|$)`)

// isIP reports whether a value starts with the IP address of a host, which may have a port or a mask.
func isIP(value string) bool {
	if end := strings.IndexFunc(value, func(r rune) bool { return r == '/' || isBlank(r) }); end >= 0 {
		value = value[:end]
	}
	if strings.Count(value, ".") != 3 && strings.Count(value, ":") < 2 {
		return false
	}
	if withPort, err := netip.ParseAddrPort(value); err == nil {
		return isUnicast(withPort.Addr())
	}
	ip, err := netip.ParseAddr(strings.Trim(value, "[]"))
	return err == nil && isUnicast(ip) && !isMAC(value)
}

// isUnicast excludes 0.0.0.0, which an unconfigured BMC reports, and network masks.
func isUnicast(ip netip.Addr) bool {
	return !ip.IsUnspecified() && !ip.IsMulticast() && (!ip.Is4() || ip.As4()[0] != 255)
}

// isMAC is also true for an 8-byte hardware address, which is valid IPv6 syntax.
func isMAC(value string) bool {
	_, err := net.ParseMAC(value)
	return err == nil && strings.ContainsAny(value, ":-.")
}

// isDomainName reports whether value is a host name with a domain.
func isDomainName(value string) bool {
	value = strings.TrimSuffix(value, ".")
	dot := strings.LastIndexByte(value, '.')
	return dot > 0 && dot < len(value)-2 && unicode.IsLetter(rune(value[dot+1])) && hostName.MatchString(value)
}

// isQualifiedName is a stricter isDomainName for values without a title, which could be passwords.
func isQualifiedName(value string) bool {
	if value == strings.ToUpper(value) {
		value = strings.ToLower(value)
	}
	labels := strings.Split(strings.TrimSuffix(value, "."), ".")
	domain := strings.Join(labels[1:], ".")
	top := labels[len(labels)-1]
	public := len(labels) > 2 && (len(top) == 2 || slices.Contains(publicDomains, top))
	return isDomainName(value) && domain == strings.ToLower(domain) && (public || slices.Contains(privateDomains, top))
}

// isBMCHostName reports whether a host name has a part such as "ilo" or "bmc07" next to other parts.
func isBMCHostName(host string) bool {
	if !strings.ContainsAny(host, "-.") {
		return false
	}
	parts := strings.FieldsFunc(strings.ToLower(host), func(r rune) bool { return r == '-' || r == '.' })
	has := func(kinds ...wordKind) bool {
		return slices.ContainsFunc(parts, func(part string) bool {
			return slices.Contains(kinds, vocabulary[strings.TrimRight(part, "0123456789")])
		})
	}
	return len(parts) > 1 && has(bmcWord, productWord) && !has(secretWord) && hostName.MatchString(host)
}

// form is the form of a host. A lower one is preferred, because a name works only where it resolves.
type form uint8

const (
	ipv4Form form = iota
	ipv6Form
	domainForm
	bareForm
)

func formOf(host string) form {
	switch ip, err := netip.ParseAddr(host); {
	case err == nil && ip.Is4():
		return ipv4Form
	case err == nil:
		return ipv6Form
	case isDomainName(host):
		return domainForm
	}
	return bareForm
}
