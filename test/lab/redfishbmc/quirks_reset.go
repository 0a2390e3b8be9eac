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

// switchesSlowly accepts ForceOff and On, and executes them after the given times.
func switchesSlowly(powerOff, powerOn time.Duration) Quirk {
	return Quirk{Name: "SwitchesSlowly", area: AreaAction, reset: func(c *call, resetType string) bool {
		m, by := c.sys.machine(), "redfish:"+c.account.Name
		switch off := m.Power() == lab.Off; {
		case resetType == "On" && off:
			c.b.schedule(powerOn, func() { _ = m.PowerOn(by) })
		case resetType == "ForceOff" && !off:
			c.sys.mu.Lock()
			if time.Now().After(c.sys.forcedOffAt) { // A repeated command does not delay the first.
				c.sys.forcedOffAt = time.Now().Add(powerOff)
				c.b.schedule(powerOff, func() { _ = m.ForceOff(by) })
			}
			c.sys.mu.Unlock()
		default:
			return false
		}
		c.sendNothing()
		return true
	}}
}

func (s *system) losesPowerAt() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.forcedOffAt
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
