package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/rehearsal"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/test/lab"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const (
	rehearsalUUID   = "4c4c4544-0039-5910-804a-b9c04f4c3632"
	rehearsalConfig = `apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- name: bmcs
  driver: redfish
  credentials: {file: CREDENTIALS}
  tls: {caFile: CA}
groups:
- name: workers
  selector: {matchLabels: {role: worker}}
  provider: bmcs
  mode: MODE
  machine: {nodes: {node-1: {address: "ADDRESS"}}}
  proof: {interval: 1s, timeout: 10s}
`
)

// rehearsalCluster has two nodes, and a machine for node-1. The kubelets renew their Leases each time that one is read.
type rehearsalCluster struct {
	api     *clitest.APIServer
	nodes   []corev1.Node
	renewed time.Time
	// unresponsive is true if the kubelet of node-1 has stopped.
	unresponsive bool
	bmc          *rf.BMC
	machine      *lab.Machine
	config       string
	kubeconfig   string
}

// newRehearsalCluster starts the cluster. The BMC account is an operator, or read-only if mode ends in " as reader".
func newRehearsalCluster(t *testing.T, mode string, quirks ...rf.Quirk) *rehearsalCluster {
	t.Helper()
	h := &rehearsalCluster{renewed: time.Now().UTC().Truncate(time.Microsecond)}
	h.machine = lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(rehearsalUUID), Serial: "ABC1234", Running: true})
	t.Cleanup(h.machine.Close)
	var err error
	h.bmc, err = rf.StartOne(h.machine)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.bmc.Close() })
	h.bmc.Set(quirks...)
	mode, reads := strings.CutSuffix(mode, " as reader")
	account := rf.DefaultAccounts()[1]
	if reads {
		account = rf.DefaultAccounts()[2]
	}
	for _, name := range []string{"node-1", "node-2"} {
		n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, UID: "uid-" + "1", Labels: map[string]string{"role": "worker"}}}
		n.Status.NodeInfo = corev1.NodeSystemInfo{SystemUUID: rehearsalUUID, BootID: "boot"}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		h.nodes = append(h.nodes, n)
	}
	h.nodes[1].Labels = nil
	h.nodes[1].Status.NodeInfo.SystemUUID = "4c4c4544-0039-5910-804a-b9c04f4c3699"
	h.api = clitest.NewAPIServer(t, h.routes())
	h.kubeconfig = h.api.Kubeconfig
	h.config = clitest.File(t, "nodefence.yaml", strings.NewReplacer("MODE", mode, "ADDRESS", h.bmc.Addr(), "CA", clitest.File(t, "ca.pem", string(h.bmc.CAPEM())),
		"CREDENTIALS", clitest.File(t, "credentials.yaml", "username: "+account.Name+"\npassword: "+account.Password+"\n")).Replace(rehearsalConfig))
	return h
}

func (c *rehearsalCluster) routes() clitest.Routes {
	const leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
	claim := &corev1.ObjectReference{Namespace: "shop", Name: "data-db-0"}
	volume := corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv-1"}, Spec: corev1.PersistentVolumeSpec{ClaimRef: claim}}
	attachment := storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "csi-1"}}
	attachment.Spec = storagev1.VolumeAttachmentSpec{NodeName: "node-1", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &volume.Name}}
	manager := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "kube-controller-manager-node-2"}}
	manager.Spec.Containers = []corev1.Container{{Command: []string{"kube-controller-manager", "--node-monitor-grace-period=1m40s"}}}
	var replicas corev1.PodList
	for i, n := range c.nodes {
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "nodefence", Name: fmt.Sprintf("nodefence-%d", i+1), GenerateName: "nodefence-"}}
		p.Spec.NodeName = n.Name
		p.Status.Phase = corev1.PodRunning
		replicas.Items = append(replicas.Items, p)
	}
	return clitest.Routes{
		"/api/v1/namespaces/kube-system/pods/" + manager.Name: clitest.JSON(&manager),

		"/api/v1/nodes":                             clitest.List("v1", "Node", &c.nodes[0], &c.nodes[1]),
		"/api/v1/nodes/node-1":                      clitest.JSON(&c.nodes[0]),
		leases:                                      clitest.Computed(c.nodeLeases),
		leases + "/*":                               clitest.Computed(c.nodeLeases),
		"/api/v1/namespaces":                        clitest.EmptyList("v1", "Namespace"),
		"/api/v1/namespaces/nodefence/pods":         clitest.JSON(&replicas),
		"/api/v1/pods":                              clitest.List("v1", "Pod", database()),
		"/api/v1/persistentvolumes":                 clitest.List("v1", "PersistentVolume", volume),
		"/api/v1/persistentvolumes/pv-1":            clitest.JSON(&volume),
		"/apis/storage.k8s.io/v1/volumeattachments": clitest.List("storage.k8s.io/v1", "VolumeAttachment", attachment),
		"/apis/policy/v1/poddisruptionbudgets":      clitest.EmptyList("policy/v1", "PodDisruptionBudget"),
		fencingAPI + "*":                            clitest.EmptyList("nodefence.io/v1alpha1", ""),
	}
}

// nodeLeases serves one kubelet's Lease, or the list of both.
func (c *rehearsalCluster) nodeLeases(r *http.Request) clitest.Response {
	lease := func(name string, at time.Time) coordinationv1.Lease {
		return coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: at}, LeaseDurationSeconds: new(int32(40))}}
	}
	newest := c.renewed.Add(time.Minute)
	if !c.unresponsive {
		c.renewed = c.renewed.Add(10 * time.Second)
		newest = c.renewed
	}
	if name := path.Base(r.URL.Path); name != "leases" {
		return clitest.JSON(new(lease(name, c.renewed)))
	}
	return clitest.List("coordination.k8s.io/v1", "Lease", lease("node-1", c.renewed), lease("node-2", newest))
}

// database returns a StatefulSet's pod with a volume.
func database() *corev1.Pod {
	yes := true
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", Controller: &yes}}}}
	p.Spec.NodeName = "node-1"
	p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-db-0"}}}}
	p.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}}
	return p
}

// rehearse runs the command, and checks that it changed nothing on the BMC. The API server itself fails the test on any
// write.
func (c *rehearsalCluster) rehearse(t *testing.T, args ...string) (out, errs string, err error) {
	t.Helper()
	out, errs, err = run(t, slices.Concat([]string{"rehearse", "--config", c.config, "--kubeconfig", c.kubeconfig}, args)...)
	for _, r := range c.bmc.Requests() {
		session := strings.Contains(r.Path, "/Sessions") // to log in and out
		if r.Method != http.MethodGet && !session {
			t.Errorf("the BMC was sent %s %s", r.Method, r.Path)
		}
	}
	if c.machine.Power().String() != "On" {
		t.Errorf("the machine is %s, want On", c.machine.Power())
	}
	return out, errs, err
}

func TestRehearse(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		mode   string
		quirks []rf.Quirk
		status int
		// power and hang are the hold reasons after a power loss and a hang, or empty if the workloads fail over.
		power, hang string
	}{
		"healthy":           {"Confirm", nil, 0, "", "PoweredOn"},
		"Observe mode":      {"Observe", nil, 0, "", "PoweredOn"},
		"may power off":     {"Fence", nil, 0, "", ""},
		"may not power off": {"Fence as reader", nil, cli.ExitFindings, "", "PowerOffFailed"},
		"another machine":   {"Confirm", []rf.Quirk{rf.WrongMachine()}, cli.ExitFindings, "WrongMachine", "WrongMachine"},
		"chassis always on": {"Confirm", []rf.Quirk{rf.SystemProperty("Manufacturer", "Sushy Emulator")}, cli.ExitFindings, "WitnessesDisagree", "PoweredOn"},
		"no power state":    {"Confirm", []rf.Quirk{rf.PowerStateText("Perhaps")}, cli.ExitFindings, "AnswerMalformed", "AnswerMalformed"},
		"reported as off":   {"Confirm", []rf.Quirk{rf.PowerStateText("Off"), rf.ChassisPower("Off")}, cli.ExitFindings, "OffWhileReady", "OffWhileReady"},
		"wrong password":    {"Confirm", []rf.Quirk{rf.UnauthorizedNowAndThen(1)}, cli.ExitFindings, "CredentialsRefused", "CredentialsRefused"},
		"unresponsive BMC":  {"Confirm", []rf.Quirk{rf.HangForever}, cli.ExitFindings, "Unreachable", "Unreachable"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newRehearsalCluster(t, k.mode, k.quirks...)
			if k.power == "Unreachable" { // Only a timeout that must expire may be short.
				text, err := os.ReadFile(h.config)
				if err != nil {
					t.Fatal(err)
				}
				h.config = clitest.File(t, "nodefence.yaml", strings.Replace(string(text), "timeout: 10s", "timeout: 500ms", 1))
			}
			out, errs, err := h.rehearse(t, "node-1", "-o", "json")
			var got rehearsal.Rehearsal
			if err := json.Unmarshal([]byte(out), &got); err != nil || len(got.Stories) != 2 {
				t.Fatalf("got error %v, want JSON with two scenarios\n%s%s", err, out, errs)
			}
			if clitest.ExitStatus(err) != k.status || got.Good != (k.status == 0) {
				t.Errorf("status %d, want %d\n%s", clitest.ExitStatus(err), k.status, out)
			}
			if table, _, err := run(t, "check", h.config, "--kubeconfig", h.kubeconfig); clitest.ExitStatus(err) != k.status {
				t.Errorf("check: got error %v, want status %d as from rehearse\n%s", err, k.status, table)
			}
			for i, want := range []string{k.power, k.hang} {
				s := got.Stories[i]
				if s.Released != (want == "") || !s.Released && string(s.Held.Reason) != want {
					t.Errorf("%s: held for %+v, want %q", s.Failure, s.Held, want)
				}
				if s.Held != nil && (s.Held.Message == "" || s.Held.Remedy == "" || strings.Contains(s.Held.Remedy, "NODE")) {
					t.Errorf("got the hold %+v, want a message and a remedy without a placeholder", s.Held)
				}
			}
			if got.LeaseRenewedEvery != 10 || len(got.Assumed) == 0 || got.Loss == nil || got.Loss.Pods != 1 {
				t.Errorf("got %s, want renewals every 10s, assumptions and one lost pod", out)
			}
		})
	}
}

// TestRehearseTextAndScenario checks the content and width of the text output, and that simulate reproduces the scenario
// output.
func TestRehearseTextAndScenario(t *testing.T) {
	t.Parallel()
	h := newRehearsalCluster(t, "Observe")
	out, errs, err := h.rehearse(t, "node-1")
	if err != nil || errs != "" {
		t.Fatalf("got error %v, want no error or warning\n%s", err, errs)
	}
	for _, want := range []string{"1:15 (min:s) after a power loss", "would do in Confirm mode", "0:50   the node is marked NotReady", "shop/db-0", "renewed every 10 s", "3 of 3 readings succeeded", "Nothing was changed", "None of this would happen now: in namespace nodefence, no controller is the leader", "StatefulSet shop/db"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	for line := range strings.Lines(out) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > cli.DefaultColumns && !strings.HasSuffix(line, h.kubeconfig+"\n") { // A command stays on one line.
			t.Errorf("line exceeds %d columns: %s", cli.DefaultColumns, line)
		}
	}
	scenario, _, err := h.rehearse(t, "node-1", "-o", "scenario")
	if err != nil {
		t.Fatal(err)
	}
	transcript, errs, err := run(t, "simulate", "--verify", clitest.File(t, "story.txt", scenario))
	if err != nil || errs != "" || strings.TrimSpace(transcript) != strings.TrimSpace(scenario) {
		t.Errorf("simulate: got error %v, %q and the transcript\n%s\nwant\n%s", err, errs, transcript, scenario)
	}
	for _, want := range []string{"  1:15  case    WorkloadsGone", "held for PoweredOn"} {
		if !strings.Contains(scenario, want) {
			t.Errorf("no %q in\n%s", want, scenario)
		}
	}
	if strings.Contains(scenario, "PowerState=") {
		t.Errorf("the scenario contains raw responses from the running machine:\n%s", scenario)
	}
	for leader, lost := range map[string]bool{"nodefence-1-17": true, "nodefence-2-17": false} {
		h.api.Set("/apis/coordination.k8s.io/v1/namespaces/nodefence/leases/nodefence", clitest.Computed(func(*http.Request) clitest.Response {
			return clitest.JSON(&coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{HolderIdentity: &leader, RenewTime: new(metav1.NowMicro()), LeaseDurationSeconds: new(int32(30))}})
		}))
		// The standby's proof begins when the leader is overdue, so it ends a few seconds after the node is NotReady.
		want := map[bool]string{false: "1:15 (min:s) after a power loss", true: "at most 1:2"}[lost]
		out, _, err := h.rehearse(t, "node-1")
		if err != nil || !strings.Contains(out, want) || strings.Contains(out, "no controller is the leader") || strings.Contains(out, "another nodefence replica") != lost {
			t.Errorf("leader %s: got error %v, want %q and a takeover: %t\n%s", leader, err, want, lost, out)
		}
	}
	h.nodes[1].Labels = map[string]string{"node-role.kubernetes.io/control-plane": ""}
	if out, _, err := h.rehearse(t, "node-1"); err != nil || !strings.Contains(out, "1:40  ") || !strings.Contains(out, "NotReady after 1m40s") {
		t.Errorf("got error %v, want kube-controller-manager's grace period of 1m40s\n%s", err, out)
	}
	h.api.Set("/api/v1/pods", clitest.EmptyList("v1", "Pod"))
	h.api.Set("/apis/storage.k8s.io/v1/volumeattachments", clitest.EmptyList("storage.k8s.io/v1", "VolumeAttachment"))
	if out, _, err := h.rehearse(t, "node-1"); err != nil || !strings.Contains(out, "has nothing to fail over") {
		t.Errorf("node without workloads: got error %v, want nothing to fail over\n%s", err, out)
	}
}

// TestNotRehearsed checks that the command explains why it cannot rehearse a node.
func TestNotRehearsed(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		args   string
		change func(*rehearsalCluster)
		want   string
	}{
		"no such node": {"node-9", func(*rehearsalCluster) {}, `there is no node "node-9"`},
		"capitals":     {"Node-1", func(*rehearsalCluster) {}, `there is no node "Node-1"; did you mean "node-1"?`},
		"no group":     {"node-2", func(*rehearsalCluster) {}, "no group of the configuration selects node node-2"},
		"not Ready":    {"node-1", func(h *rehearsalCluster) { h.nodes[0].Status.Conditions[0].Status = corev1.ConditionUnknown }, "node node-1 has already failed"},
		"unresponsive": {"node-1", func(h *rehearsalCluster) { h.unresponsive = true }, "node node-1 is already unresponsive"},
		"an open case": {"node-1", func(h *rehearsalCluster) {
			h.api.Set(fencingAPI+"fencingcases", clitest.List("nodefence.io/v1alpha1", "FencingCase", viewtest.Play(t, "node-1", clitest.PowerLost)))
		}, "node node-1 has recovered, but its last case is still open"},
		"only a flag":             {"--grace-period=-1s", func(*rehearsalCluster) {}, "missing argument NODE"},
		"a negative grace period": {"node-1 --grace-period=-1s", func(*rehearsalCluster) {}, "--grace-period: must not be negative, but is -1s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newRehearsalCluster(t, "Confirm")
			k.change(h)
			out, _, err := h.rehearse(t, strings.Fields(k.args)...)
			if clitest.ExitStatus(err) != cli.ExitFailure || out != "" || !strings.Contains(err.Error(), k.want) {
				t.Errorf("got %v, want %q\n%s", err, k.want, out)
			}
		})
	}
	h := newRehearsalCluster(t, "Confirm")
	h.nodes[0].Annotations = map[string]string{"nodefence.io/paused": "new memory"}
	out, _, err := h.rehearse(t, "node-1")
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(out, "new memory") || !strings.Contains(out, "nodefence resume") {
		t.Errorf("paused node: got error %v, want findings with the reason and the resume command\n%s", err, out)
	}
}

// TestAccountInsteadOfASecret checks that rehearse and capture work before the Secret exists.
func TestAccountInsteadOfASecret(t *testing.T) {
	h := newRehearsalCluster(t, "Confirm")
	text, err := os.ReadFile(h.config)
	if err != nil {
		t.Fatal(err)
	}
	source := regexp.MustCompile(`credentials: \{file: (.*)\}`)
	account := "bmc=" + string(source.FindSubmatch(text)[1])
	config := clitest.File(t, "secret.yaml", source.ReplaceAllString(string(text), "credentials: {secret: {namespace: fence, name: bmc}}"))
	for _, command := range [][]string{{"rehearse"}, {"capture", "--file", filepath.Join(t.TempDir(), "capture.json")}} {
		args := slices.Concat(command, []string{"node-1", "--config", config, "--kubeconfig", h.kubeconfig, "-n", "fence"})
		if _, _, err := run(t, args...); err == nil {
			t.Errorf("%s succeeds without the Secret", command[0])
		}
		if out, errs, err := run(t, append(args, "--account", account)...); err != nil {
			t.Errorf("%s: got error %v, want none\n%s%s", command[0], err, out, errs)
		}
	}
}

func TestCheckAndRehearseAgreeAboutAnUnreachablePath(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		mode, settings string
		failsOver      bool
	}{
		"Levels":                  {"Fence", "}]\n", true},
		"Any":                     {"Fence", "}]\n  combine: Any\n", true},
		"All":                     {"Confirm", "}]\n  combine: All\n", false},
		"a read-only path proves": {"Confirm", ", readOnly: true}]\n", true},
		"but it cannot power off": {"Fence", ", readOnly: true}]\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newRehearsalCluster(t, k.mode)
			text, err := os.ReadFile(h.config)
			if err != nil {
				t.Fatal(err)
			}
			provider := regexp.MustCompile(`(?s)  driver:.*groups:`).FindString(string(text))
			h.config = clitest.File(t, "nodefence.yaml", strings.NewReplacer("groups:", "- name: second\n"+provider, h.bmc.Addr(), "127.0.0.2:1").Replace(string(text))+
				`  also: [{provider: second, machine: {nodes: {node-1: {address: "`+h.bmc.Addr()+`"}}}`+k.settings)
			if out, errs, err := h.rehearse(t, "node-1"); (err == nil) != k.failsOver {
				t.Errorf("rehearse: got error %v, want a failover: %t\n%s%s", err, k.failsOver, out, errs)
			}
			out, errs, err := run(t, "check", "--config", h.config, "--kubeconfig", h.kubeconfig, "-o", "json")
			if clitest.ExitStatus(err) != cli.ExitFindings || strings.Contains(out, `"fenceable": false`) == k.failsOver {
				t.Errorf("check: got error %v, want a finding, and a fenceable node: %t\n%s%s", err, k.failsOver, out, errs)
			}
		})
	}
}

func TestRehearseNamesItsPermissions(t *testing.T) {
	for path, want := range map[string]string{
		"/apis/storage.k8s.io/v1/volumeattachments":                      "volumeattachments.storage.k8s.io",
		"/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases": "leases.coordination.k8s.io",
	} {
		h := newRehearsalCluster(t, "Confirm")
		h.api.Set(path, clitest.Forbidden)
		if _, _, err := h.rehearse(t, "node-1"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want one that names %s", err, want)
		}
	}
}

// The controller may be able to read the Secret, so a rehearsal with failed readings would be wrong.
func TestRehearseNeedsTheSecret(t *testing.T) {
	h := newRehearsalCluster(t, "Confirm")
	text, err := os.ReadFile(h.config)
	if err != nil {
		t.Fatal(err)
	}
	h.config = clitest.File(t, "nodefence.yaml", regexp.MustCompile(`credentials: .*`).ReplaceAllString(string(text), "credentials: {secret: {name: bmc}}"))
	h.api.Set("/api/v1/namespaces/nodefence/secrets/bmc", clitest.Forbidden)
	if _, _, err := h.rehearse(t, "node-1"); err == nil || !strings.Contains(err.Error(), "not checked") || !strings.Contains(err.Error(), "--account") {
		t.Errorf("got the error %v, want one that calls the Secret not checked, and names --account", err)
	}
}
