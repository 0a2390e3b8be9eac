package redfishbmc

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// Dell imitates an iDRAC 9 with firmware 6, which has no BootProgress. It sets LastResetTime when the firmware collects its
// inventory, at the end of a self-test of the given length (NVIDIA/libredfish c094c9e6, tests/mockups/dell). No recording of that firmware
// covers a start, so it is an inference that the old value stays until then. RecordedDell has firmware 7.
func Dell(selfTest time.Duration) Quirk {
	return onSystem("Dell", func(c *call, doc map[string]any) {
		doc["Manufacturer"] = "Dell Inc."
		delete(doc, "BootProgress")
		delete(doc, "LastResetTime")
		if at, ok := lastInventory(c.sys.machine().History(), selfTest); ok {
			doc["LastResetTime"] = c.b.timestamp(at)
		}
	})
}

// lastInventory returns the end of the latest self-test that nothing interrupted.
func lastInventory(h lab.History, selfTest time.Duration) (at time.Time, ok bool) {
	ranUntil := time.Now()
	for _, e := range slices.Backward(h) {
		if e.Kind == lab.BootStarted && ranUntil.Sub(e.At) >= selfTest {
			return e.At.Add(selfTest), true
		}
		if e.Kind == lab.BootStarted || e.Kind == lab.PoweredOff {
			ranUntil = e.At
		}
	}
	return time.Time{}, false
}
