package redfishbmc

import (
	"net"
	"net/http"
	"net/url"
)

// Settings of a BMC that make its Redfish service unusable.
var (
	// HostHeaderCheck rejects each request that is addressed to a host name, like an iDRAC 9 that does not know the name. The
	// message is from dell/iDRAC-Redfish-Scripting#303, whose request also had a query. The status is from
	// FuturFusion/operations-center#1097. That the host name caused both responses is an inference.
	HostHeaderCheck = Quirk{Name: "HostHeaderCheck", area: Everything, answer: func(c *call) bool {
		if host := (&url.URL{Host: c.r.Host}).Hostname(); net.ParseIP(host) != nil {
			return false
		}
		c.fail(http.StatusBadRequest, "Base.1.8.QueryNotSupported", "Querying is not supported by the implementation.")
		return true
	}}
	// Unlicensed refuses the systems, like a Supermicro without its paid license. metal-stack/go-hal#67 shows this status and
	// message ID for a drive. That the systems get the same response, while the login works, is an inference.
	Unlicensed = Quirk{Name: "Unlicensed", area: AreaCollection | AreaSystem | AreaAction, answer: func(c *call) bool {
		c.fail(http.StatusForbidden, "SMC.1.0.OemLicenseNotPassed", "Not licensed to perform this request.")
		return true
	}}
	// Disabled returns 404 for every path, like an iDRAC whose Redfish service is disabled. dell/iDRAC-Redfish-Scripting#15
	// gives that status for an action. The body, and that the service root responds alike, are inferred.
	Disabled = Quirk{Name: "Disabled", area: Everything, answer: NotFound.answer}
)
