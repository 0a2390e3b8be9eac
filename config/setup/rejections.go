package setup

import (
	"fmt"

	"github.com/nodefence/nodefence/fencing"
)

// recordRejection records that the endpoint has rejected its account. A hypervisor's driver gives the advice, because it knows
// what kind of account its platform needs, such as a token.
func (e *Endpoint) recordRejection(driver string, f fencing.Failure) {
	advice := e.bmcAccountAdvice()
	if e.isHypervisor() {
		advice = e.describeFailure(driver, f) + e.otherAccountAdvice()
	}
	e.rejected = true
	e.WhyUnread = "the account " + e.Account + " was rejected; " + advice
}

func skippedAfterRejection(account, at string) string {
	return fmt.Sprintf("skipped: the account %s was rejected at %s, and more failed logins may lock it", account, at)
}

// foreignRejectionMessage describes a rejection at an address that is not listed for a Node, and so may be another team's BMC or a PDU.
func foreignRejectionMessage(e *Endpoint) string {
	how := "remove it from the inventory"
	if e.Guessed() {
		how = "scan the ranges around it with one --addresses each, or pass only the other certificates with --accept"
	}
	return fmt.Sprintf("the account %s was rejected. If this device is not a node's BMC, leave it out: %s. Otherwise %s", e.Account, how, e.bmcAccountAdvice())
}

func (e *Endpoint) bmcAccountAdvice() string {
	advice := "correct its user name or password, then run this command again"
	mayNeedBasicAuth := e.Fingerprint != "" && !e.BasicAuth && e.Providers["redfish"] == nil
	if mayNeedBasicAuth {
		advice += "; if both are correct, try --basic-auth"
	}
	return advice + e.ipmiAdvice() + e.otherAccountAdvice()
}

// ipmiAdvice returns a clause about an account that Redfish has refused, or "" if Redfish was not tried. A provisioning system may
// create an account for IPMI alone. init does not try that by itself, because it would double the failed logins.
func (e *Endpoint) ipmiAdvice() string {
	triedRedfish := e.Fingerprint != "" && e.Driver != "ipmi" && !e.isHypervisor()
	if !triedRedfish || len(e.Providers) > 0 { // An existing configuration chooses the driver itself.
		return ""
	}
	return "; if the account works only over IPMI, list the BMC as ipmi://HOST in an inventory"
}

// otherAccountAdvice returns a clause that says how to give the endpoint its own account, or "" if that is unlikely to help.
func (e *Endpoint) otherAccountAdvice() string {
	if !e.mayNeedOwnAccount || len(e.Providers) > 0 { // An existing configuration chooses the account itself.
		return ""
	}
	return "; if this address needs another account, pass it with --account NAME=FILE, and put NAME in the inventory's column account"
}
