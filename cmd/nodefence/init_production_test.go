package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/onboard"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers/all"
)

const (
	secretPagerURL     = "opsgenie://127.0.0.1/" + clitest.Canary
	secretChatURL      = "mattermost://127.0.0.1/" + clitest.Canary
	secretHeartbeatURL = "https://127.0.0.1/" + clitest.Canary
)

// productionRoom returns three servers, and the flags of init that list them and name the user's files.
func productionRoom(t *testing.T) (*room, []string) {
	t.Helper()
	t.Chdir(t.TempDir())
	r := newRoom(t)
	rows := "Hostname,BMC address\n"
	for i := 1; i <= 3; i++ {
		r.node(fmt.Sprint("node-", i))
		rows += fmt.Sprintf("node-%d,127.0.0.%[1]d\n", i)
	}
	r.nodes[0].Labels["node-role.kubernetes.io/control-plane"] = ""
	for name, text := range map[string]string{
		"racks.csv": rows, "bmc.yaml": "username: admin\npassword: " + clitest.Canary + "\n", "pager.url": secretPagerURL + "\n", "heartbeat.url": secretHeartbeatURL + "\n",
		"chat.url": secretChatURL,
	} {
		r.must(os.WriteFile(name, []byte(text), 0o600))
	}
	return r, strings.Fields("init --unverified --inventory racks.csv --account bmc=bmc.yaml --image example.com/nodefence:mine --out out.yaml -o json")
}

// TestInitWritesAProductionSetup checks the settings, and that the printed commands create every Secret.
func TestInitWritesAProductionSetup(t *testing.T) {
	for _, install := range []string{"--helm", "--helm --namespace fencing", ""} {
		r, args := productionRoom(t)
		out, _ := r.expect(0, append(args, strings.Fields(install+" --unattended --watchdog --pager pager.url --chat chat.url --heartbeat heartbeat.url")...)...)
		var result onboard.InitResult
		r.must(json.Unmarshal([]byte(out), &result))
		if strings.Contains(out, clitest.Canary) {
			t.Errorf("%q: the output contains a secret:\n%s", install, out)
		}
		cfg, err := config.LoadOnWorkstation("out.yaml", all.Registry())
		r.must(err)
		p := cfg.Groups[0].Policy()
		if p.Mode != fencing.Observe || !p.PowerOffWhenSilent || !p.PowerOffWhenBroken || p.Recover != fencing.PowerOnAgain {
			t.Errorf("%q: got the policy %+v, want the unattended settings in Observe mode", install, p)
		}
		unfenceable := message.Notice{Kind: message.Machine, Entry: fencing.Entry{Severity: fencing.Warning, Reason: fencing.ReasonUntrusted}}
		failedOver := message.Notice{Kind: message.Step, Entry: fencing.Entry{Reason: fencing.ReasonTaintApplied}}
		for _, ch := range cfg.Notifications {
			if ch.Cluster == "" || !ch.Wants(unfenceable) || ch.Wants(failedOver) != (ch.Name == "chat") {
				t.Errorf("%q: got the channel %+v, want the cluster's name, lost protection, and failovers only in the chat", install, ch)
			}
		}
		if got := cli.DriversOf(cfg, "redfish"); !slices.Equal(got, []string{"redfish", "watchdog"}) {
			t.Errorf("%q: got the drivers %q, want a watchdog after the BMC", install, got)
		}
		r.must(os.WriteFile("edited.yaml", []byte(strings.ReplaceAll(result.Configuration, "mode: Observe", "mode: Fence")), 0o600))
		if _, got := r.expect(0, "check", "edited.yaml", "--file-only", "--strict"); strings.Contains(got, "warning") {
			t.Errorf("%q: got %q in Fence mode, want no warning", install, got)
		}

		applied := ""
		for _, command := range slices.Concat(result.Next, result.Test) {
			command, _, _ = strings.Cut(command, " | kubectl apply ")
			command, _, _ = strings.Cut(command, " && helm ")
			words := strings.Fields(command)
			if words[0] != "nodefence" {
				continue
			}
			if found, rest, err := newRootCommand().Find(words[1:]); err != nil || found.ParseFlags(rest) != nil {
				t.Errorf("%q: %s is not a valid command", install, command)
			}
			if words[1] == "manifests" {
				manifests, _ := r.expect(0, slices.DeleteFunc(words[1:], func(word string) bool { return word == "--apply" })...)
				applied += manifests
			}
		}
		encoded := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
		for _, want := range []string{"kind: Namespace", "password: " + encoded(clitest.Canary), "url: " + encoded(secretPagerURL), "url: " + encoded(secretChatURL), "url: " + encoded(secretHeartbeatURL)} {
			if !strings.Contains(applied, want) {
				t.Errorf("%q: the commands %q apply nothing with %q", install, result.Next, want)
			}
		}
		if result.Test[0] != "nodefence drill node-2 --drain --kubeconfig "+r.kubeconfig || !strings.Contains(fmt.Sprint(result.Test), "--fault hang") {
			t.Errorf("%q: got the commands %q, want a drill of a worker, and later of its hang", install, result.Test)
		}
	}
}

func TestInitAndManifestsRejectBadProductionFlags(t *testing.T) {
	r, args := productionRoom(t)
	r.expect(0, append(args, "--pager", "pager.url")...)
	r.must(os.Rename("out.yaml", "paged.yaml"))
	r.nodes = r.nodes[:2]
	generate, secrets := strings.Join(args, " "), "manifests --secrets-only --config paged.yaml"
	for line, want := range map[string]string{
		generate + " --unattended":                      "at least 3 nodes",
		generate + " --watchdog":                        "at least 3 physical machines",
		generate + " --pager " + secretPagerURL:         "write it to a file",
		generate + " --heartbeat " + secretHeartbeatURL: "write it to a file",
		generate + " --chat " + secretChatURL:           "--chat: expected a file with a URL",
		generate + " --pager bmc.yaml":                  "--pager: expected a file with a URL",
		generate + " --heartbeat pager.url":             "begins with http",
		"init --config paged.yaml --unattended":         "cannot be combined",
		secrets:                                         "at least one --account or --url",
		secrets + " --url " + secretPagerURL:            "expected NAME=FILE",
		secrets + " --url pager=" + secretPagerURL:      "write it to a file",
		secrets + " --url bmc=pager.url":                "exactly one URL",
		secrets + " --url pager=absent.url":             "no such file",
	} {
		out, errs, err := run(t, append(strings.Fields(line), "--kubeconfig", r.kubeconfig)...)
		if got := fmt.Sprint(out, errs, err); err == nil || !strings.Contains(got, want) || strings.Contains(got, clitest.Canary) {
			t.Errorf("%s: got %q, want an error with %q and no secret", line, got, want)
		}
	}
}

func TestUnattendedSettingsSpareClouds(t *testing.T) {
	r := newRoom(t)
	for i := range 3 {
		r.cloudNode(fmt.Sprint("cloud-", i), fmt.Sprint("hcloud://", i))
	}
	r.expect(cli.ExitFailure, "init", "--unattended")
	r.cloudNode("guest", "vsphere://4c4c4544-0039-5910-804a-b9c04f4c3632")
	r.cloudNode("server", "tinkerbell://namespace/hardware")
	r.cloudNode("host", "metal3://namespace/host/machine")
	out, got := r.expect(0, "init", "--unattended")
	cfg, err := config.Parse([]byte(strings.ReplaceAll(out, "mode: Observe", "mode: Fence")), all.Registry())
	r.must(err)
	for i := range cfg.Groups {
		g := &cfg.Groups[i]
		if want := g.Name != "hetzner"; g.Policy().PowerOffWhenSilent != want || !strings.Contains(got, "replace a stopped instance: hetzner") {
			t.Errorf("group %s: want whenSilent: %t, and a note about the cloud, in %s", g.Name, want, got)
		}
	}
}

func TestUnattendedControlPlaneGuestsGetTimeToReboot(t *testing.T) {
	r := newRoom(t)
	for i := range 3 {
		r.cloudNode(fmt.Sprint("guest-", i), fmt.Sprint("vsphere://4c4c4544-0039-5910-804a-b9c04f4c363", i))
	}
	r.nodes[0].Labels["node-role.kubernetes.io/control-plane"] = ""
	out, _ := r.expect(0, "init", "--unattended")
	cfg, err := config.Parse([]byte(out), all.Registry())
	r.must(err)
	var got []string
	for i := range cfg.Groups {
		p := cfg.Groups[i].Policy()
		got = append(got, fmt.Sprint(p.Group, " ", p.PowerOffWhenSilent, p.StartWithin))
	}
	if want := []string{"vsphere-workers true 5m0s", "vsphere-control-plane false 2m0s"}; !slices.Equal(got, want) {
		t.Errorf("got whenSilent and startWithin %q, want %q", got, want)
	}
}

func TestPinWaitsForTheController(t *testing.T) {
	r := newRoom(t)
	r.node("node-1")
	file, fingerprint := r.unverified("node-1,127.0.0.2,\n"), strings.Repeat("ab", 32)
	r.api.Set(fencingAPI+"fencingmachines", clitest.Handler(func(w http.ResponseWriter, _ *http.Request) {
		r.recordsUntrusted("node-1", "127.0.0.2", fingerprint) // for the next request
		_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingMachineList", "items": []v1alpha1.FencingMachine{}})
	}))
	if out, _ := r.expect(0, "pin", "--config", file, "--from-cluster", "--wait", "1m"); !strings.Contains(out, fingerprint) {
		t.Errorf("got %q, want the fingerprint that the controller recorded meanwhile", out)
	}
}

func TestPinNamesWhyAReplicaDoesNotRun(t *testing.T) {
	r := newRoom(t)
	r.node("node-1")
	file := r.unverified("node-1,127.0.0.2,\n")
	r.api.Set("/apis/apps/v1/deployments", clitest.Text(`{"apiVersion":"apps/v1","kind":"DeploymentList","items":[`+new(runningCluster).deployment()+`]}`))
	r.api.Set("/api/v1/namespaces/nodefence/pods", clitest.Text(`{"apiVersion":"v1","kind":"PodList","items":[{"metadata":{"name":"a"},
		"status":{"containerStatuses":[{"name":"nodefence","state":{"waiting":{"reason":"ImagePullBackOff"}}}]}}]}`))
	r.api.Set(fencingAPI+"fencingmachines", clitest.Handler(func(w http.ResponseWriter, _ *http.Request) {
		r.recordsUntrusted("node-1", "127.0.0.2", strings.Repeat("ab", 32)) // for the next request
		_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingMachineList", "items": []v1alpha1.FencingMachine{}})
	}))
	if _, errs := r.expect(0, "pin", "--config", file, "--from-cluster", "--wait", "1m"); !strings.Contains(errs, "ImagePullBackOff") {
		t.Errorf("got the progress %q, want the pod's reason", errs)
	}
}
