package redfishbmc

import (
	"errors"
	"net/http"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// Quirks of the Reset action.
var (
	// IgnoresReset returns 204 and does nothing, like some firmware after an update.
	IgnoresReset = Quirk{Name: "IgnoresReset", area: AreaAction, reset: func(c *call, _ string) bool {
		c.sendNothing()
		return true
	}}
	// PreconditionFailed returns 412 for any If-Match, even a correct one (iDRAC10).
	PreconditionFailed = Quirk{Name: "PreconditionFailed", area: AreaAction, answer: func(c *call) bool {
		if c.r.Header.Get("If-Match") == "" {
			return false
		}
		c.preconditionFailed()
		return true
	}}
	// PreconditionRequired returns 428 for a command without If-Match.
	PreconditionRequired = Quirk{Name: "PreconditionRequired", area: AreaAction, answer: func(c *call) bool {
		if c.r.Header.Get("If-Match") != "" {
			return false
		}
		c.fail(http.StatusPreconditionRequired, "Base.1.8.PreconditionRequired", "A precondition header or annotation is required to complete the operation.")
		return true
	}}
	// WithoutForceOff omits ForceOff from the allowed values.
	WithoutForceOff = onSystem("WithoutForceOff", func(c *call, doc map[string]any) {
		doc["Actions"] = map[string]any{"#ComputerSystem.Reset": map[string]any{
			"target":                            systemsPath + "/" + c.sys.ID + resetSuffix,
			"ResetType@Redfish.AllowableValues": []any{"On", "GracefulShutdown", "GracefulRestart", "ForceRestart"},
		}}
	})
	// WithoutReset removes the action, as on a baseboard.
	WithoutReset = without("WithoutReset", AreaSystem, "Actions")
	// ResetDoneAnswerLost executes the command and closes the connection without a response.
	ResetDoneAnswerLost = Quirk{Name: "ResetDoneAnswerLost", area: AreaAction, reset: func(c *call, t string) bool {
		_ = c.apply(t)
		c.cut()
		return true
	}}
	// RestartReapplies makes a BMC restart power on machines that are off (OpenBMC).
	RestartReapplies = Quirk{Name: "RestartReapplies", area: AreaAction, reapplies: true}
)

// ForceOffRefusedWhenOff rejects ForceOff with status (409 or 400) if the machine is already off.
func ForceOffRefusedWhenOff(status int) Quirk {
	return Quirk{Name: "ForceOffRefusedWhenOff", area: AreaAction, reset: func(c *call, t string) bool {
		if t != "ForceOff" || c.sys.machine().Power() != lab.Off {
			return false
		}
		c.refuse(status, lab.ErrOff)
		return true
	}}
}

// OnRefusedWhenOn rejects On with status (409 or 400) if the machine is already on.
func OnRefusedWhenOn(status int) Quirk {
	return Quirk{Name: "OnRefusedWhenOn", area: AreaAction, reset: func(c *call, t string) bool {
		if t != "On" || c.sys.machine().Power() != lab.On {
			return false
		}
		c.refuse(status, errOn)
		return true
	}}
}

var errOn = errors.New("redfishbmc: the machine is on already")

// QueuedForceOff accepts ForceOff with 202 and executes it later. Until then, the machine runs and
// reads On.
func QueuedForceOff(after time.Duration) Quirk {
	return Quirk{Name: "QueuedForceOff", area: AreaAction, reset: func(c *call, t string) bool {
		if t != "ForceOff" {
			return false
		}
		sys := c.sys
		by := "redfish:" + c.account.Name
		sys.accept(true)
		c.b.schedule(after, func() {
			_ = sys.machine().ForceOff(by)
			sys.accept(false)
		})
		c.send(http.StatusAccepted, map[string]any{})
		return true
	}}
}

// StaleAfterForceOff executes ForceOff immediately, but reports On for d.
func StaleAfterForceOff(d time.Duration) Quirk {
	return Quirk{Name: "StaleAfterForceOff", area: AreaAction, reset: func(c *call, t string) bool {
		if t == "ForceOff" {
			c.sys.mu.Lock()
			c.sys.staleUntil = time.Now().Add(d)
			c.sys.mu.Unlock()
		}
		return false
	}}
}

func (s *system) accept(accepted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offAccepted = accepted
}
