package bmc

import (
	"strconv"
	"strings"

	"github.com/stmcginnis/gofish/common"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

// parseRefusal returns the failure kind and a description of an error response.
func parseRefusal(e *common.Error, redact func(string) string) (fencing.FailureKind, string) {
	if e.Code == codeNoObject {
		return fencing.Malformed, e.Message
	}
	body := strings.TrimPrefix(e.Error(), strconv.Itoa(e.HTTPReturnedStatusCode)+": ")
	return redfishdoc.ParseError(e.HTTPReturnedStatusCode, []byte(body), redact)
}

// adviceFor returns the next step after an error from bmclib, or "".
func (s *session) adviceFor(kind fencing.FailureKind, err error) string {
	if specific := redfishdoc.Advice([]byte(firstCause(err).Error())); specific != "" { // gofish's errors quote the response
		return specific
	}
	if kind == fencing.NotFound && s.proxy.redfishDisabled() {
		return redfishdoc.EnableRedfish
	}
	return advice[kind]
}

// advice is the next step for each kind of failure.
var advice = map[fencing.FailureKind]string{
	fencing.Unauthorized: "check the username and password",
	fencing.Forbidden:    "the account lacks the privilege, or is locked",
	fencing.NotFound:     "the BMC may still be building its inventory, or this driver may not support it",
	fencing.Busy:         "the BMC is busy and requested a retry later",
	fencing.Malformed:    "the reading is inconclusive; try again, or use the redfish or ipmi driver",
}
