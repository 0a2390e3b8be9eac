package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

// secondCluster returns flags that need quoting, and select the server instead of the current context.
func secondCluster(t *testing.T, server string) cmdline.Cluster {
	t.Helper()
	return cmdline.Cluster{Context: "Bob's lab", Kubeconfig: clitest.File(t, "kube config", fmt.Sprintf(`current-context: live
clusters: [{name: a, cluster: {server: "http://127.0.0.1:1"}}, {name: b, cluster: {server: %q}}]
contexts: [{name: live, context: {cluster: a}}, {name: "Bob's lab", context: {cluster: b}}]`, server))}
}

// printedStages returns each stage of the commands in text, as a shell splits it into words.
func printedStages(t *testing.T, text string) (stages [][]string) {
	t.Helper()
	var names []string
	for _, c := range newRootCommand().Commands() {
		names = append(names, c.Name())
	}
	text = regexp.MustCompile(`\\\n#?`).ReplaceAllString(text, "")
	stage := regexp.MustCompile(`(?:nodefence (?:` + strings.Join(names, "|") + `)\b|kubectl |helm upgrade)[^|&\n]*`)
	for _, command := range stage.FindAllString(text, -1) {
		words, err := exec.Command("sh", "-c", `printf '%s\n' `+command).Output()
		if err != nil {
			t.Fatalf("the shell rejects %s: %v", command, err)
		}
		stages = append(stages, strings.Split(strings.TrimSpace(string(words)), "\n"))
	}
	return stages
}

// wantCommandsFor checks that each command in text parses, and selects the cluster on the same line if it can.
func wantCommandsFor(t *testing.T, cluster cmdline.Cluster, text string) {
	t.Helper()
	for _, words := range printedStages(t, strings.ReplaceAll(text, "WHY", "checked")) {
		want := []string{"--kubeconfig", cluster.Kubeconfig, "--context", cluster.Context}
		switch words[0] {
		case "helm":
			want[2] = "--kube-context"
		case "nodefence":
			found, rest, err := newRootCommand().Find(words[1:])
			if err := cmp.Or(err, found.ParseFlags(rest), found.ValidateArgs(found.Flags().Args())); err != nil {
				t.Errorf("%q: %v", words, err)
			}
			if found.Flag("context") == nil {
				continue
			}
		}
		if inPod := slices.Index(words, "--"); inPod >= 0 {
			words = words[:inPod]
		}
		if !slices.Equal(words[max(0, len(words)-len(want)):], want) {
			t.Errorf("got %q, want it to end with %q", words, want)
		}
	}
}

func TestPrintedCommandsAddressTheSelectedCluster(t *testing.T) {
	routes, _ := fixtureRoutes(t, true)
	refused := clitest.Text(`{"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingRequest", "metadata": {"name": "r"},
		"status": {"answer": "Refused", "message": "only if it is off, run: nodefence confirm-off node-3 --force --reason WHY"}}`)
	routes["POST "+fencingAPI+"fencingrequests"] = refused
	routes[fencingAPI+"fencingrequests/r"] = refused
	routes["/api/v1/nodes/node-3"] = clitest.Text(`{"apiVersion": "v1", "kind": "Node"}`)
	routes["POST /apis/authentication.k8s.io/v1/selfsubjectreviews"] = clitest.Text(`{"status": {"userInfo": {"username": "otto"}}}`)
	routes["POST /apis/authorization.k8s.io/v1/subjectaccessreviews"] = clitest.Text(`{"apiVersion":"authorization.k8s.io/v1","kind":"SubjectAccessReview"}`)
	routes["/apis/coordination.k8s.io/v1/namespaces/nodefence-watchdog/leases"] = clitest.EmptyList("coordination.k8s.io/v1", "Lease")
	cluster := secondCluster(t, clitest.NewAPIServer(t, routes).URL)
	initialize := "init --unverified --watchdog --inventory " + clitest.File(t, "a.csv", "name,bmc\nnode-1,127.0.0.1:1\nnode-2,127.0.0.1:2\nnode-3,127.0.0.1:3\n")
	check := "check " + clitest.File(t, "nodefence.yaml", portableConfig)
	for args, want := range map[string]string{
		"status":                  "nodefence explain node-3",
		"explain node-3":          "nodefence confirm-off node-3",
		"explain node-5":          "nodefence fence node-5",
		"fence node-3 --reason x": "nodefence confirm-off node-3",
		"watchdog status":         "kubectl apply",
		check:                     "exec deployment/nodefence",
		check + " --cluster":      "| kubectl apply",
		initialize:                "nodefence drill",
		initialize + " --helm":    "helm upgrade",
	} {
		out, errs, err := run(t, append(strings.Fields(args), "--kubeconfig", cluster.Kubeconfig, "--context", cluster.Context)...)
		if strings.HasPrefix(args, "init") { // Keep only the commands of the file's comments.
			out = strings.Join(regexp.MustCompile(`(?m)^#   .*\n`).FindAllString(out, -1), "")
		}
		if !strings.Contains(out+errs, want) {
			t.Errorf("%s: got error %v, want %q in\n%s%s", args, err, want, out, errs)
		}
		wantCommandsFor(t, cluster, out+errs)
	}
}

func TestErrorsAddressTheSelectedCluster(t *testing.T) {
	kubeconfig, _ := fixtureServer(t, true)
	t.Setenv("KUBECONFIG", kubeconfig)
	for args, want := range map[string]string{
		"explain absent --context c":     "kubectl get nodes --context c or nodefence history --context c",
		"explain absent":                 "kubectl get nodes or nodefence history",
		"check a --config b --context c": "[flags]\nRun 'nodefence check --help' for examples",
	} {
		if _, _, err := run(t, strings.Fields(args)...); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got error %v, want it to end with %q", args, err, want)
		}
	}
}

func TestEveryRemedyAddressesTheSelectedCluster(t *testing.T) {
	cluster := cmdline.Cluster{Kubeconfig: strings.Repeat("/long", 20), Context: "Bob's lab"}
	var printed bytes.Buffer
	out := cli.WithCluster(&printed, cluster)
	for _, reason := range fencing.Reasons() {
		remedy, _, _ := strings.Cut(reason.Remedy("node-1"), "\n")
		cli.PrintWrapped(out, "%s", remedy)
		printed.WriteString(cli.DocumentText(out, document.Document{{Rows: []document.Row{{Cells: []string{"node-1", remedy}}}}}))
	}
	wantCommandsFor(t, cluster, printed.String())
}

func TestEveryClusterCommandIsRecognizedInText(t *testing.T) {
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		text := c.CommandPath() + " --config FILE"
		got := cmdline.Cluster{Context: "a"}.AddFlags(text)
		if accepts := c.Flag("context") != nil; accepts != (got != text) {
			t.Errorf("got %q, want --context: %t", got, accepts)
		}
	})
}

func TestClusterFlagsLeaveManifestsAlone(t *testing.T) {
	args := []string{"manifests", "--all", "--image", "registry.example.com/nodefence:mine"}
	want, _, _ := run(t, args...)
	if got, _, err := run(t, append(args, "--kubeconfig", newRoom(t).kubeconfig)...); err != nil || got != want {
		t.Errorf("got error %v and %d bytes, want the same %d bytes as without --kubeconfig", err, len(got), len(want))
	}
}

// A period would be copied with the command, and become part of its last argument.
func TestNoSuggestedCommandEndsInAPeriod(t *testing.T) {
	var texts []string
	for _, reason := range fencing.Reasons() {
		texts = append(texts, reason.Remedy("node-1"))
	}
	eachCommand(newRootCommand(), func(c *cobra.Command) { texts = append(texts, c.Long) })
	for _, text := range (cmdline.Cluster{Context: "staging"}).AddFlagsToEach(texts) {
		if strings.Contains(text, "context staging.") {
			t.Errorf("got a period after a command in %q", text)
		}
	}
}
