package bmc

import (
	"fmt"

	"github.com/stmcginnis/gofish/common"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/redfishapi"
)

// drivers are those of bmclib that may be configured. All of them speak Redfish, and pass on
// its word for the power state, or whatever else a controller says.
var drivers = []string{"dell", "gofish", "openbmc"}

// parseRefusal is the meaning of an answer that is no success, and its words.
func parseRefusal(e *common.Error) (fencing.FailureKind, string) {
	if e.Code == codeNoObject {
		return fencing.Malformed, e.Message
	}
	words := fmt.Sprintf("HTTP %d", e.HTTPReturnedStatusCode)
	ids := []string{e.Code}
	for i, info := range e.ExtendedInfos {
		ids = append(ids, info.MessageID)
		if i == 0 {
			words = fmt.Sprintf("%s (%s: %s)", words, info.MessageID, info.Message)
		}
	}
	return redfishapi.Refusal(e.HTTPReturnedStatusCode, ids), words
}

// advice is what a person can do about a failure, where its words do not say.
var advice = map[fencing.FailureKind]string{
	fencing.Unauthorized: "check the username and password",
	fencing.Forbidden:    "the account lacks the privilege, or is locked",
	fencing.NotFound:     "the BMC may still be building its inventory, or this driver may not support it",
	fencing.Busy:         "the BMC is busy and requested a retry later",
	fencing.Malformed:    "the reading is inconclusive; try again, or use the redfish or ipmi driver",
}
