package page

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/test/peers"
)

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)

// caseOf runs a scenario on a server with a BMC, and moves the case's times so that the failure began a while ago. A workload has the
// form "Kind namespace/name", with a "+" if it has two pods on other nodes.
func caseOf(t testing.TB, node, scenario string, ago time.Duration, workloads ...string) *v1alpha1.FencingCase {
	t.Helper()
	fc := viewtest.Play(t, node, "driver redfish\n"+scenario)
	began := fc.Status.Progress.FaultAt
	for _, text := range workloads {
		text, replicated := strings.CutSuffix(text, "+")
		words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == '/' })
		w := v1alpha1.WorkloadOutage{Kind: words[0], Namespace: words[1], Name: words[2], Pods: v1alpha1.Names{Total: 1, Names: []string{words[2] + "-0"}}, DownSince: began}
		if replicated {
			w.RanElsewhere = 2
			w.Running = 2
		}
		if fc.Status.Taint != nil {
			w.ReleasedAt = fc.Status.Taint.EvacuatedAt
		}
		fc.Status.Workloads = append(fc.Status.Workloads, w)
	}
	fc.Status.Namespaces = v1alpha1.NamespacesOf(fc.Status.Workloads)
	if len(workloads) == 0 {
		fc.Status.Disruption = &v1alpha1.Disruption{}
	}
	stored, err := json.Marshal(fc)
	must(t, err)
	shift, moved := time.Since(began.Time)-ago, &v1alpha1.FencingCase{}
	must(t, json.Unmarshal(timestamp.ReplaceAllFunc(stored, func(text []byte) []byte {
		at, err := time.Parse(time.RFC3339, string(text))
		must(t, err)
		return []byte(at.Add(shift).Format("2006-01-02T15:04:05.000000Z"))
	}), moved))
	return moved
}

// TestRackFitsOnTheFirstScreen shows a fleet in which a power feed has failed. An operator has checked and confirmed two machines
// so far. Its first screen is the picture in the README.
func TestRackFitsOnTheFirstScreen(t *testing.T) {
	const unplugged, ago = "bmc fails=Unreachable\nmachine loses-power\nrun 3m", 215 * time.Second
	const confirmed = unplugged + "\nask ConfirmOff by=ada why=the_feed_is_dead\nrun 30s"
	chromium, axe := peers.Require(t, "chromium"), fetchAxe(t)
	s := newFakeSite(t,
		caseOf(t, "node-17", confirmed, ago, "StatefulSet shop/postgres"),
		caseOf(t, "node-18", confirmed, ago, "StatefulSet search/index"),
		caseOf(t, "node-19", unplugged, ago, "Deployment billing/ledger", "Deployment shop/web+"),
		caseOf(t, "node-20", unplugged, ago, "Deployment wiki/mediawiki", "Deployment shop/checkout+"),
		caseOf(t, "node-21", unplugged, ago, "Deployment ci/registry"),
		caseOf(t, "node-22", unplugged, ago, "Deployment auth/keycloak+"),
		caseOf(t, "node-23", unplugged, ago),
		caseOf(t, "node-24", unplugged, ago),
		caseOf(t, "node-41", "machine loses-power\nrun 40m\nmachine on\nrun until=Closed", 76*time.Hour),
		caseOf(t, "node-09", "machine reset boot=80s\nrun until=Suspected\nrun until=Closed", 271*time.Hour),
	)
	for i, rack := range []string{"rack-a", "rack-b", "rack-c"} {
		s.addRack(rack, "node-%02d", 1+16*i, 16)
	}
	for _, screen := range screens {
		t.Run(screen.name, func(t *testing.T) {
			b := open(t.Context(), t, chromium, screen)
			b.visit(t, s.URL+"/fleet")
			b.checkWidth(t)
			b.checkOnFirstScreen(t, ".workloads", ".command")
			if screen.width == laptop.width {
				b.checkOnFirstScreen(t, "#incidents", ".legend")
			}
			b.screenshot(t, "rack-"+screen.name)
			evaluate[bool](t, b, `document.querySelectorAll("details").forEach((fold) => { fold.open = true; }); true`)
			b.checkWidth(t)
			b.checkAccessibility(t, axe)
			b.screenshot(t, "rack-unfolded-"+screen.name)
			if screen == laptop && *screenshotDir != "" {
				must(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(laptop.width, 690), chromedp.Navigate(s.URL+"/fleet")))
				png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
				must(t, err)
				write(t, filepath.Join(*screenshotDir, "first-screen.png"), png)
			}
		})
	}
}

func TestEachStateOfTheOverviewIsAccessible(t *testing.T) {
	const storm = "cluster nodes=16 not-ready=10\nkubelet stops\nrun 2m"
	stranded := caseOf(t, "node-3", "machine loses-power\nrun 3m", 3*time.Minute, "StatefulSet shop/pinned", "Deployment ci/runner", "Pod ci/build-7")
	stranded.Status.Workloads[1].WaitsFor = "a node: 0/16 nodes are available: 15 Insufficient memory"
	stranded.Status.Workloads[0].WaitsFor = "a node: 0/16 nodes are available: 15 node(s) had volume node affinity conflict"
	alerted := func(node, scenario, severity, reason, message string) *v1alpha1.FencingCase {
		fc := caseOf(t, node, scenario, 3*time.Minute)
		fc.Status.Timeline = append(fc.Status.Timeline, v1alpha1.TimelineEntry{At: metav1.NowMicro(), Severity: severity, Reason: reason, Message: message})
		return fc
	}
	alerts := []*v1alpha1.FencingCase{
		alerted("node-1", hang, "Critical", "DetachedUnproved", "volume pv-1 was detached from the node, but the machine is not proved off"),
		alerted("node-2", "machine loses-power\nrun 2m\nmachine on\nrun until=Closed", "Warning", "UntaintOverdue", "pods that were never deleted: shop/db-0"),
	}
	axe, b := fetchAxe(t), open(t.Context(), t, peers.Require(t, "chromium"), laptop)
	for name, tt := range map[string]struct {
		cases []*v1alpha1.FencingCase
		want  string
	}{
		"alerts":   {alerts, "Critical alert: Kubernetes detached a volume"},
		"calm":     {nil, "16 of 16 nodes are Ready, and no case is open"},
		"held":     {nil, "would be held: Cordoned"},
		"paused":   {nil, "Fencing is paused for 16 nodes"},
		"storm":    {[]*v1alpha1.FencingCase{caseOf(t, "node-1", storm, 2*time.Minute, "Deployment shop/web"), caseOf(t, "node-2", storm, 2*time.Minute)}, "Check the network"},
		"stranded": {[]*v1alpha1.FencingCase{stranded, caseOf(t, "node-4", hangInFence, 4*time.Minute), caseOf(t, "node-5", hangInFence, 4*time.Minute)}, "2 workloads that have not restarted"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFakeSite(t, tt.cases...)
			s.addRack("rack-a", "node-%d", 1, 16)
			switch name {
			case "paused":
				s.pauseAll("until 14:00:00 UTC: new switches")
			case "held":
				s.cordon("node-7")
			}
			if text := b.visit(t, s.URL+"/fleet"); !containsText(text, tt.want) {
				t.Errorf("want %q in:\n%s", tt.want, text)
			}
			b.checkOnFirstScreen(t, "article")
			b.checkAccessibility(t, axe)
			b.screenshot(t, name+"-desktop")
		})
	}
}

func TestLoadingPageGivesWayToTheOverview(t *testing.T) {
	chromium, axe := peers.Require(t, "chromium"), fetchAxe(t)
	for _, screen := range screens {
		t.Run(screen.name, func(t *testing.T) {
			s, b := newFakeSite(t, heldCase(t, "node-1", pulledPlug)), open(t.Context(), t, chromium, screen)
			s.addRack("rack-a", "node-%d", 1, 16)
			s.stall.Lock()
			respond := sync.OnceFunc(s.stall.Unlock)
			defer respond()
			must(t, chromedp.Do(b.ctx, chromedp.Navigate(s.URL+"/fleet")))
			b.until(t, shows("still reading"))
			b.checkWidth(t)
			b.checkAccessibility(t, axe)
			b.screenshot(t, "loading-"+screen.name)
			respond()
			b.until(t, shows("1 node needs attention"))
		})
	}
}

func TestLongNamesBreakNoPage(t *testing.T) {
	const cloud = "ip-10-120-33-21%d.eu-central-1.compute.internal"
	longest := strings.Repeat("a123456789", 6) + "." + strings.Repeat("rack-7.", 20) + "example"
	workloads := []string{"StatefulSet payments-production/postgresql-orders-primary", "Deployment shop/web+"}
	cases := []*v1alpha1.FencingCase{
		caseOf(t, fmt.Sprintf(cloud, 4), pulledPlug, 4*time.Minute, workloads...),
		caseOf(t, longest+"0", hang, 4*time.Minute, workloads...),
		caseOf(t, "node-45", "machine loses-power\nrun 20s", 20*time.Second),
		caseOf(t, "node-46", "machine loses-power\nrun 3m", time.Hour),
		caseOf(t, fmt.Sprintf(cloud, 5), "machine loses-power\nrun 3m\nmachine on\nrun until=Closed", time.Hour, workloads...),
		caseOf(t, "node-47", "machine loses-power\nrun 3m\nmachine on\nrun until=Closed", time.Hour, "Deployment payments-production/api+"),
	}
	s := newFakeSite(t, cases...)
	s.addRack("eu-central-1a", cloud, 4, 2)
	s.addRack("eu-central-1b", longest+"%d", 0, 1)
	s.addRack("eu-central-1b", "node-%d", 1, 400)
	for _, screen := range []screen{laptop, {name: "small", width: 1000, height: 700}, {name: "tablet", width: 768, height: 1024, touch: true}, smallPhone} {
		t.Run(screen.name, func(t *testing.T) {
			b := open(t.Context(), t, peers.Require(t, "chromium"), screen)
			for name, path := range map[string]string{
				"fleet": "", "nodes": "/nodes?condition=in+a+case", "cases": "/cases", "case": "/cases/" + cases[0].Name, "namespace": "/namespaces/payments-production",
			} {
				t.Run(name, func(t *testing.T) {
					b.visit(t, s.URL+"/fleet"+path)
					b.checkWidth(t)
					b.checkTables(t)
					b.screenshot(t, "long-"+name+"-"+screen.name)
				})
			}
		})
	}
}
