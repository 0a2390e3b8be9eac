package redfishbmc

import (
	"hash/crc32"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// The figures in this file come from recordings of real power cycles: FuturFusion/incus-redfish-proxy f1bef66,
// profiles/{dell-idrac9,hpe-ilo5,lenovo-xcc}/recording.jsonl.gz. The recorder polled about every 20 s, so the time that a power command
// takes is an upper bound, and the machine keeps its state for all of it. The recordings have no chassis, login, hang or power loss.

// Server is the model of a recorded server. Change its exported fields to vary it.
type Server struct {
	// Name is the server's model and its BMC.
	Name string
	// PowerOff is the time from ForceOff to the loss of power. It defaults to the slowest that was recorded.
	PowerOff, FastestPowerOff time.Duration
	// SelfTest is how long the firmware runs after a power-on or a reset. It must be shorter than the machine's boot.
	SelfTest time.Duration
	// ResetVariation is how much later than the true time a Dell may report its reset. The other servers report none.
	ResetVariation time.Duration

	powerOn                time.Duration
	system, manager, other responseTimes
	// stall is the longest wait for a response during the self-test.
	stall time.Duration
	// refusesSecondOff is the status of a ForceOff for a machine that is off, or 0 if that succeeds.
	refusesSecondOff int
	habits           func(Server) []Quirk
	// afterNewSettings is what the server does, if anything, in the boot that applies a change of its firmware settings.
	afterNewSettings func(b *BMC, by string)
}

// RecordedDell is a PowerEdge R740xd with iDRAC 9 7.00.
func RecordedDell() Server {
	return Server{
		Name: "Dell R740xd, iDRAC 9", PowerOff: 29 * time.Second, FastestPowerOff: 9 * time.Second, powerOn: 12 * time.Second,
		SelfTest: 150 * time.Second, ResetVariation: 14 * time.Second, refusesSecondOff: http.StatusConflict,
		system: responseTimes{190, 340, 680, 1210}, manager: responseTimes{230, 360, 730, 1440}, other: responseTimes{120, 210, 510, 1020},
		habits: func(s Server) []Quirk {
			return []Quirk{{Name: "BusyAfterSelfTest", area: AreaSystem, answer: s.refuseAfterSelfTest}, onSystem("RecordedDell", s.reportDellBoot)}
		},
	}
}

// RecordedHPE is a ProLiant DL385 Gen10 with iLO 5 3.20.
func RecordedHPE() Server {
	return Server{
		Name: "HPE DL385 Gen10, iLO 5", PowerOff: 14 * time.Second, FastestPowerOff: 10 * time.Second, powerOn: 8 * time.Second,
		SelfTest: 160 * time.Second, stall: 11 * time.Second, refusesSecondOff: http.StatusBadRequest,
		system: responseTimes{400, 460, 1130, 3610}, manager: responseTimes{390, 470, 670, 3040}, other: responseTimes{310, 440, 730, 2540},
		habits: func(Server) []Quirk {
			return append(withoutBootStatus("HPE"), onSystem("ResetAfterOn", reportResetAfterOn))
		},
		afterNewSettings: func(b *BMC, by string) {
			const after, offFor = 2 * time.Minute, 41 * time.Second // It did so twice, and was off for 12 to 41 s.
			b.scheduleInBoot(after, func(m *lab.Machine) { _ = m.PowerCycle(by, offFor) })
		},
	}
}

// RecordedLenovo is a ThinkSystem SR630 V2 with XCC 5.70. The recording does not show the length of its self-test.
func RecordedLenovo() Server {
	return Server{
		Name: "Lenovo SR630 V2, XCC", PowerOff: 11 * time.Second, FastestPowerOff: 10 * time.Second, powerOn: 11 * time.Second,
		SelfTest: 170 * time.Second, stall: 14 * time.Second,
		system: responseTimes{190, 950, 1380, 2150}, manager: responseTimes{540, 740, 1290, 1690}, other: responseTimes{140, 280, 560, 1090},
		habits: func(Server) []Quirk { return withoutBootStatus("Lenovo") },
		afterNewSettings: func(b *BMC, _ string) {
			const after, silentFor = 90 * time.Second, 162 * time.Second
			b.scheduleInBoot(after, func(*lab.Machine) {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.silentUntil = time.Now().Add(silentFor)
			})
		},
	}
}

// Quirks returns the server's response times and habits, for a BMC with one system.
func (s Server) Quirks() []Quirk {
	quirks := []Quirk{{Name: "RecordedResponseTimes", area: Everything, answer: s.delay}, switchesSlowly(s.PowerOff, s.powerOn), OnWhileShuttingDown}
	if s.refusesSecondOff != 0 {
		quirks = append(quirks, ForceOffRefusedWhenOff(s.refusesSecondOff))
	}
	return append(quirks, s.habits(s)...)
}

// MedianResponse returns the median time to read the system.
func (s Server) MedianResponse() time.Duration { return s.system.at(0.5) }

// ApplySettings makes the boot that has just begun apply a change of the firmware's settings. by is the actor in the machine's history.
func (s Server) ApplySettings(b *BMC, by string) {
	if s.afterNewSettings != nil {
		s.afterNewSettings(b, by)
	}
}

// Silent reports whether a recorded server's BMC leaves all requests unanswered at the moment.
func (b *BMC) Silent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Now().Before(b.silentUntil)
}

// scheduleInBoot calls do after d, if the machine is still in its current boot.
func (b *BMC) scheduleInBoot(d time.Duration, do func(*lab.Machine)) {
	m := b.systems[0].machine()
	boot := m.BootID()
	b.schedule(d, func() {
		if m.BootID() == boot && m.Power() != lab.Off {
			do(m)
		}
	})
}

// responseTimes has the fastest response, the median, and the 90th and 99th percentiles, in milliseconds. It leaves out the stalls.
type responseTimes [4]float64

// at interpolates the time that the given share of the responses stays below.
func (r responseTimes) at(share float64) time.Duration {
	shares := []float64{0, 0.5, 0.9, 1}
	i, _ := slices.BinarySearch(shares[1:], share)
	ms := r[i] + (r[i+1]-r[i])*(share-shares[i])/(shares[i+1]-shares[i])
	return time.Duration(ms * float64(time.Millisecond))
}

// draw returns a number from 0 to 1 that depends only on the time and the request, so that a run in virtual time can be repeated.
func (c *call) draw() float64 {
	request := crc32.ChecksumIEEE([]byte(c.b.systems[0].machine().Name() + c.path))
	return rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), uint64(request))).Float64()
}

// stallEvery is about how often the HPE stalled during its self-tests. The Lenovo did so less often.
const stallEvery = 45 * time.Second

func (s Server) delay(c *call) bool {
	if c.b.Silent() {
		return HangForever.answer(c)
	}
	times := s.other
	switch c.area {
	case AreaSystem:
		times = s.system
	case AreaManager:
		times = s.manager
	}
	wait := times.at(c.draw())
	if age, testing := s.selfTestAge(c.b.systems[0].machine().State()); testing {
		if left := stallEvery - age%stallEvery; left <= s.stall {
			wait = max(wait, left)
		}
	}
	return Slow(wait).answer(c)
}

// selfTestAge returns the time since the machine's boot began, and whether its self-test is in progress.
func (s Server) selfTestAge(st lab.State) (age time.Duration, inProgress bool) {
	age = time.Since(st.LastReset)
	return age, st.Power != lab.Off && age < s.SelfTest
}

// withoutBootStatus describes a BMC that reports neither the machine's resets nor its own.
func withoutBootStatus(manufacturer string) []Quirk {
	return []Quirk{SystemProperty("Manufacturer", manufacturer), LastResetMissing.At(AreaSystem | AreaManager), BootProgressMissing}
}

func reportResetAfterOn(c *call, doc map[string]any) {
	const readsReset = 20 * time.Second
	if st := c.sys.machine().State(); st.Power != lab.Off && st.OnFor < readsReset {
		doc["PowerState"] = "Reset"
	}
}

func (s Server) refuseAfterSelfTest(c *call) bool {
	const busyFor = 10 * time.Second
	st := c.b.systems[0].machine().State()
	if age, testing := s.selfTestAge(st); testing || st.Power == lab.Off || age >= s.SelfTest+busyFor {
		return false
	}
	c.fail(http.StatusServiceUnavailable, "IDRAC.2.8.SYS518", "The resource is not ready. Retry the request later.")
	return true
}

// reportDellBoot sets BootProgress and LastResetTime. The time is that of the end of the self-test, and varies between responses. It is
// all zeros from a ForceOff until the next self-test has ended. After a warm reboot, the old value stays at first.
func (s Server) reportDellBoot(c *call, doc map[string]any) {
	const oldValueStays = 80 * time.Second
	st := c.sys.machine().State()
	age, testing := s.selfTestAge(st)
	stopped := st.Power == lab.Off || time.Now().Before(c.sys.losesPowerAt())
	stage := "OSRunning"
	switch {
	case stopped:
		stage = "None"
	case testing:
		stage = dellStage(age)
	}
	doc["Manufacturer"], doc["BootProgress"], doc["LastResetTime"] = "Dell Inc.", map[string]any{"LastState": stage}, "0000-00-00T00:00:00+00:00"
	at, _ := lastInventory(c.sys.machine().History(), s.SelfTest)
	if cleared := stopped || at.Before(st.PoweredAt) || testing && age >= oldValueStays; !cleared {
		doc["LastResetTime"] = c.b.timestamp(at.Add(time.Duration(c.draw() * float64(s.ResetVariation))))
	}
}

// dellStage returns the BootProgress at that time in a self-test.
func dellStage(age time.Duration) string {
	const each = 20 * time.Second
	stages := []string{"OEM", "OEM", "MemoryInitializationStarted", "OEM", "PCIResourceConfigStarted", "SystemHardwareInitializationComplete", "OEM"}
	return stages[min(int(age/each), len(stages)-1)]
}
