// Package redfishapi has what the drivers share whose endpoints speak Redfish: what its words mean.
//
// What must not live here: requests, and the reading of documents. Each driver has its own.
package redfishapi

import (
	"bytes"
	"net/http"
	"slices"
	"strings"

	"github.com/stmcginnis/gofish/redfish"

	"github.com/nodefence/nodefence/fencing"
)

// powerStates has every value of a ComputerSystem's PowerState (DSP0268, Resource.PowerState). One
// that the schema gains later is Unknown until it is judged here.
//
// The system's Status.State is no witness: it says whether a resource is in use, and vendors leave
// it Enabled while the machine is off.
var powerStates = map[redfish.PowerState]fencing.PowerState{
	redfish.OnPowerState:          fencing.On,
	redfish.OffPowerState:         fencing.Off, // some parts may have auxiliary power, such as the BMC
	redfish.PoweringOnPowerState:  fencing.PoweringOn,
	redfish.PoweringOffPowerState: fencing.PoweringOff, // an operating system may take its time
	redfish.PausedPowerState:      fencing.Suspended,   // it goes on with its old memory
}

// PowerState is the meaning of a word. Only the exact words count: comparing without case, or by a
// part of the word, has turned PoweringOff into Off elsewhere.
func PowerState(word string) fencing.PowerState { return powerStates[redfish.PowerState(word)] }

// notReady are the messages that mean: come again, whatever the status. What is before the last part
// of a MessageId is the registry and its version.
var notReady = []string{
	"ResourceNotReadyRetry",             // HPE iLO
	"SWC0700",                           // iDRAC: not ready
	"RAC0218",                           // iDRAC: too many sessions
	"ServiceTemporarilyUnavailable",     // Base registry, as are the next
	"ServiceInUnknownState",             //
	"ServiceShuttingDown",               //
	"SessionLimitExceeded",              //
	"CreateLimitReachedForResource",     // of services that say it of sessions, with 400
	"EventSubscriptionLimitExceeded",    // the same
	"CouldNotEstablishConnection",       //
	"UnableToModifyDuringSystemPOST",    // HPE iLO
	"ResourceTemporarilyUnavailable",    //
	"ServerTemporarilyUnavailableRetry", //
}

// refusedLogIn are the messages that mean a wrong name or password, whatever the status (HPE iLO
// answers 400).
var loginRejected = []string{"UnauthorizedLoginAttempt", "NoValidSession", "LoginFailed"}

// NotReady tells whether one of the messages asks to come again. They count exactly.
func NotReady(messageIDs []string) bool { return containsAny(messageIDs, notReady) }

// Refusal is the meaning of an answer that is no success, by its status and the ids of its messages.
// A table of sessions that is full may come with the status of a wrong password, and must not be
// taken for one.
func Refusal(status int, messageIDs []string) fencing.FailureKind {
	switch {
	case containsAny(messageIDs, loginRejected):
		return fencing.Unauthorized
	case containsAny(messageIDs, notReady):
		return fencing.Busy
	}
	switch status {
	case http.StatusUnauthorized:
		return fencing.Unauthorized
	case http.StatusServiceUnavailable, http.StatusTooManyRequests, http.StatusInsufficientStorage:
		return fencing.Busy
	case http.StatusForbidden:
		return fencing.Forbidden
	case http.StatusNotFound, http.StatusGone:
		return fencing.NotFound
	}
	return fencing.Failed
}

func containsAny(messageIDs, known []string) bool {
	return slices.ContainsFunc(messageIDs, func(id string) bool {
		return slices.Contains(known, id[strings.LastIndexByte(id, '.')+1:])
	})
}

// Readable mends a document that parsers refuse for what nobody needs: control characters that
// stand as they are in texts (RFC 8259 section 7 forbids that), and a byte order mark before all.
func Readable(document []byte) []byte {
	document = bytes.TrimPrefix(document, []byte("\ufeff"))
	if !slices.ContainsFunc(document, func(c byte) bool { return c < ' ' }) {
		return document
	}
	out := slices.Clone(document)
	inText := false
	escaped := false
	for i, c := range out {
		switch {
		case !inText:
			inText = c == '"'
		case c < ' ':
			out[i] = ' '
			escaped = false
		case escaped:
			escaped = false
		case c == '\\':
			escaped = true
		case c == '"':
			inText = false
		}
	}
	return out
}
