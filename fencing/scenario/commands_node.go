package scenario

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func (w *World) cmdMachine(a *args) {
	boot := 60 * time.Second
	off := time.Duration(0)
	a.duration("boot", &boot)
	a.duration("off", &off)
	renewal := time.Duration(0) // The delay of the last Lease renewal.
	a.duration("renewal-late", &renewal)
	ready := fencing.ReadyTrue
	a.text("ready", &ready)
	switch what := a.word(); what {
	case "loses-power":
		w.losePower()
		if renewal > 0 {
			w.renewLate(renewal)
		}
	case "hangs":
		w.stopKubelet()
		w.machine.hung = true
	case "on":
		w.boot(boot, ready)
	case "reset":
		w.boot(boot, ready)
	case "cycle":
		w.losePower()
		w.at(w.now.Add(off), "power", whileGeneration(w.machine.generation), func(w *World) { w.boot(boot, ready) })
	case "dumps": // The kernel crashes, and kdump writes a dump and reboots.
		takes := 3 * time.Minute
		a.duration("for", &takes)
		w.dump(takes, boot)
	case "suspend":
		if w.machine.power != fencing.Off {
			w.setPower(fencing.Suspended)
		}
	case "powering-off":
		w.setPower(fencing.PoweringOff)
	case "resume":
		if w.machine.power == fencing.Suspended {
			w.setPower(fencing.On)
			w.startKubelet(fencing.ReadyTrue)
		}
	default:
		a.fail(fmt.Errorf("unknown machine action %q", what))
	}
}

func (w *World) cmdKubelet(a *args) {
	ready := fencing.ReadyTrue
	a.text("ready", &ready)
	switch what := a.word(); what {
	case "stops":
		w.stopKubelet()
	case "starts":
		if w.machine.power == fencing.On {
			w.startKubelet(ready)
		}
	case "posts-no-status": // It only renews its Lease.
		lasts := time.Minute
		a.duration("for", &lasts)
		w.machine.postsFrom = w.now.Add(lasts)
	default:
		a.fail(fmt.Errorf("unknown kubelet action %q", what))
	}
}

func (w *World) cmdNode(a *args) {
	a.string("name", &w.node.Name)
	a.boolean("control-plane", &w.node.ControlPlane)
	a.boolean("cordoned", &w.node.Cordoned)
	if by := ""; a.string("claimed", &by) {
		w.node.Claims = []fencing.Claim{{By: by, Sign: "simulated claim"}}
		if holder := ""; a.string("holder", &holder) {
			w.node.Claims[0].Holder = holder
			w.node.Claims[0].Since = w.now
		}
	}
	if by := ""; a.string("ordered", &by) {
		w.detectorRequests = append(w.detectorRequests, fencing.DetectorRequest{By: by, Holder: by, At: w.now, CurrentStep: strings.HasPrefix(by, "NodeHealthCheck")})
	}
	if a.string("renamed", &w.successor.Node) {
		w.stopKubelet()
		w.successor.BootID = bootOf(w.machine.boots)
	}
	paused := a.string("paused", &w.node.Paused)
	switch what := a.word(); what {
	case "":
	case "deleted":
		w.node.Exists = false
		w.node.Taint = fencing.TaintFacts{}
	case "replaced":
		w.node.UID += "-new"
		w.node.Taint = fencing.TaintFacts{}
	case "resumed":
		if paused {
			a.fail(fmt.Errorf("a node cannot be both paused and resumed"))
		}
		w.node.Paused = ""
	case "unclaimed":
		w.node.Claims = nil
	case "unordered":
		w.detectorRequests = nil
	case "shutting-down": // The kubelet terminates the pods, and reports NotReady meanwhile.
		w.node.ShuttingDown = true
		w.machine.ready = fencing.ReadyFalse
		w.heartbeat()
	case "ready-missing":
		w.setReady(fencing.ReadyMissing)
	default:
		a.fail(fmt.Errorf("unknown node state %q", what))
	}
	w.reconcile()
}

func (w *World) cmdLease(a *args) {
	switch what := a.word(); what {
	case "deleted":
		w.lease.Exists = false
	case "renewed": // By a kubelet that runs although its machine is reported as off.
		w.lease.RenewedAt = w.now
		w.scheduleNotReady()
	default:
		a.fail(fmt.Errorf("unknown Lease state %q", what))
	}
	w.reconcile()
}

func (w *World) cmdTaint(a *args) {
	switch what := a.word(); what {
	case "foreign":
		w.node.Taint = fencing.TaintFacts{Present: true}
	case "removed":
		w.node.Taint = fencing.TaintFacts{}
	case "fought-over": // Someone removes the taint whenever it appears.
		w.taintContested = true
	default:
		a.fail(fmt.Errorf("unknown taint state %q", what))
	}
	w.reconcile()
}

func (w *World) cmdWorkloads(a *args) {
	switch what := a.word(); what {
	case "stateful":
		w.stateful = true
		w.work.Leaving = []string{statefulPod, "web-1"}
	case "terminating":
		w.deletion.terminating = true
	case "slow":
		w.deletion.slow = true
	case "stuck":
		w.stuck = true
	case "leave":
		w.stuck = false
		w.work.Leaving = nil
		w.work.Attachments = nil
	case "unknown":
		w.work.Known = false
	case "crashing":
		w.volumePod.crashing = true
	case "force-deleted", "stopped": // A user deletes the Pod object, or the kubelet does once it has stopped the pod.
		if what == "force-deleted" {
			w.health.ForceDeletedAt = w.now
		}
		w.work.Leaving = nil
		w.volumePod.gone = true
		w.scheduleForceDetach()
	case "return":
		w.work.Leaving = []string{"db-0"}
		w.work.Idle = 0
		w.work.Attachments = []string{"vol-1"}
	case "undeleted": // A NoSchedule taint evicts nothing.
		w.work = fencing.Workloads{Known: true, Staying: []string{"db-0", "logger"}}
	case "deleted": // By a user, or by Kubernetes because the node is unresponsive.
		w.work = fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Staying: []string{"logger"}, Attachments: []string{"vol-1"}}
	case "daemons": // A drained node.
		w.work.Leaving = []string{"agent-1"}
		w.work.Idle = 1
		w.work.Attachments = nil
	default:
		a.fail(fmt.Errorf("unknown workload state %q", what))
	}
	w.reconcile()
}
