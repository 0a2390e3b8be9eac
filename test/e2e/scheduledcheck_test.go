//go:build integration

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
)

// These tests break and repair an installation, and run check --wait right after each change, with only the role nodefence-checker.

const scheduledCheck = "nodefence check " + valuesFile + " --cluster --kubeconfig checker.kubeconfig"

func TestScheduledCheckFollowsAddressesAndPasswords(t *testing.T) {
	t.Parallel()
	ctx, n := installForScheduledCheck(t, (*newcomer).useFileFromInit)
	defer n.startController(ctx, t)()
	n.expectProtection(ctx, t, "the installation")

	readdress := func(from, to string) {
		n.run(ctx, t, "sed -i s/"+from+"/"+to+"/ "+valuesFile)
		n.step(ctx, t, changing, 0)
		n.mount(ctx, t)
	}
	readdress("203.0.113.3", "203.0.113.4") // the spare server
	n.expectNoProtection(ctx, t, "a wrong address", "(Untrusted)")
	readdress("203.0.113.4", "203.0.113.3")
	n.expectProtection(ctx, t, "the right address")

	rotate := func(account string) {
		n.write(t, "cluster/bmc.yaml", account)
		n.step(ctx, t, rotating, 0)
	}
	rotate("username: operator\npassword: mistyped\n")
	n.expectNoProtection(ctx, t, "a wrong password", "(CredentialsRefused)")
	rotate(labAccount)
	n.expectProtection(ctx, t, "the right password")
}

func TestScheduledCheckFollowsACASecret(t *testing.T) {
	t.Parallel()
	ctx, n := installForScheduledCheck(t, func(n *newcomer, ctx context.Context, t *testing.T) {
		n.useMinimalFile(ctx, t)
		n.run(ctx, t, "sed -i 's/driver: redfish,/& tls: {caSecret: {name: bmc-ca}},/' "+valuesFile)
	})
	storeCA := func(file string) {
		n.run(ctx, t, "kubectl -n nodefence create secret generic bmc-ca --from-file ca.crt="+file+" --dry-run=client -o yaml | kubectl apply -f -")
	}
	storeCA("trusted.pem")
	defer n.startController(ctx, t)()
	n.expectProtection(ctx, t, "the installation")

	n.write(t, "other.pem", string(n.spare.bmc.CAPEM()))
	storeCA("other.pem")
	n.expectNoProtection(ctx, t, "a wrong CA", "(Untrusted)")
	storeCA("trusted.pem")
	n.expectProtection(ctx, t, "the right CA")

	// The leader keeps its copy, but its successor would have none.
	n.run(ctx, t, "kubectl -n nodefence delete secret bmc-ca")
	n.expectNoProtection(ctx, t, "the deletion of the CA", "has not read its Secrets")
}

// The leader cannot reach the BMC of its own node, which has a Secret of its own. Only the standby can try that password.
func TestScheduledCheckCoversTheLeadersNode(t *testing.T) {
	t.Parallel()
	ctx, n := installForScheduledCheck(t, func(n *newcomer, ctx context.Context, t *testing.T) {
		n.useMinimalFile(ctx, t)
		n.run(ctx, t, fmt.Sprintf("sed -i 's/ %s$/ {address: \"%[1]s\", secretName: own}/' %s", n.servers[0].bmc.Addr(), valuesFile))
	})
	storeAccount := func(account string) {
		n.write(t, "own.yaml", account)
		n.run(ctx, t, "nodefence manifests --secrets-only --apply --config "+valuesFile+" --account own=own.yaml")
	}
	storeAccount(labAccount)
	flags := n.podFlags(ctx, t)
	start := func(on rackServer) replica { return n.startReplica(ctx, t, on, "bin/nodefence", flags, on.bmc.Addr()) }
	n.awaitLeader(ctx, t, start(n.servers[0]))
	n.expectNoProtection(ctx, t, "a start without a standby", "(Unreachable)")
	start(n.servers[1])
	n.expectProtection(ctx, t, "the start of the standby")

	storeAccount("username: operator\npassword: mistyped\n")
	n.expectNoProtection(ctx, t, "a wrong password", "(CredentialsRefused)")
	storeAccount(labAccount)
	n.expectProtection(ctx, t, "the right password")
}

// No kubelet runs the pod of the manual's CronJob here, so the test runs its arguments as its service account.
func TestScheduledCheckOfTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/manual/5-production.md")
	must(t, err)
	ctx, n := installForScheduledCheck(t, func(n *newcomer, ctx context.Context, t *testing.T) {
		n.useMinimalFile(ctx, t)
		n.write(t, "example.yaml", submatch(t, "(?s)### Schedule a check.*?```yaml\n(.*?)```", string(page)))
		n.run(ctx, t, "cat example.yaml >> "+valuesFile+" && nodefence check "+valuesFile+" --file-only --strict")
	})
	n.run(ctx, t, "kubectl label --overwrite namespace nodefence pod-security.kubernetes.io/enforce=restricted")
	n.run(ctx, t, "kubectl -n nodefence create job once --from cronjob/nodefence-scheduled-check")
	n.until(ctx, t, "kubectl -n nodefence get pods -l job-name=once -o name", "pod/once-")
	if got := n.run(ctx, t, "kubectl -n nodefence get pods -l app.kubernetes.io/name=nodefence -o name"); strings.Contains(got, "once-") {
		t.Errorf("the controller's selector matches the check's pod: %s", got)
	}

	podSpec := func() corev1.PodSpec {
		job, err := n.cluster.Admin.BatchV1().CronJobs("nodefence").Get(ctx, "nodefence-scheduled-check", metav1.GetOptions{})
		must(t, err)
		return job.Spec.JobTemplate.Spec.Template.Spec
	}
	pod := podSpec()
	check := pod.Containers[0]
	if len(check.Command) > 0 || pod.Volumes[0].ConfigMap.Name != "nodefence" {
		t.Fatalf("got the command %q and the volumes %v, want the image's entry point and the controller's ConfigMap", check.Command, pod.Volumes)
	}
	account, err := n.cluster.ServiceAccountConfig(ctx, "nodefence", pod.ServiceAccountName)
	must(t, err)
	must(t, controlplane.WriteKubeconfig(account, filepath.Join(n.dir, "job.kubeconfig")))
	args := strings.Replace(strings.Join(check.Args, " "), check.VolumeMounts[0].MountPath+"/config.yaml", n.mount(ctx, t), 1)
	command := "KUBECONFIG=job.kubeconfig nodefence " + args
	if out := n.run(ctx, t, command+" --wait 1s; echo status $?"); !strings.HasSuffix(out, "status 2\n") {
		t.Error("the check did not exit with 2 without a controller")
	}
	defer n.startController(ctx, t)()
	if out := n.run(ctx, t, command); !strings.HasSuffix(out, "\nProtected nodes: 3 of 3 (3 in Confirm mode).\n") {
		t.Error("the check does not end with three protected nodes")
	}

	n.run(ctx, t, n.upgradeTo(t, "next"))
	if got, want := podSpec().Containers[0].Image, n.run(ctx, t, deployedImage); got != want || got == check.Image {
		t.Errorf("after an upgrade from %s: got the image %s, want %s", check.Image, got, want)
	}
}

// installForScheduledCheck installs the chart in Confirm mode, and writes the kubeconfig of scheduledCheck. It starts no controller.
func installForScheduledCheck(t *testing.T, configure func(*newcomer, context.Context, *testing.T)) (context.Context, *newcomer) {
	t.Helper()
	peers.Require(t, "ip")
	ctx, c := bareCluster(t, 40*time.Minute, controlplane.Options{})
	n := newReadmeReader(ctx, t, c)
	configure(n, ctx, t)
	n.run(ctx, t, setConfirmMode)
	n.step(ctx, t, deploying, 1)
	n.run(ctx, t, "kubectl -n default create serviceaccount ci && kubectl create clusterrolebinding ci --serviceaccount default:ci --clusterrole nodefence-checker")
	account, err := c.ServiceAccountConfig(ctx, "default", "ci")
	must(t, err)
	must(t, controlplane.WriteKubeconfig(account, filepath.Join(n.dir, "checker.kubeconfig")))
	n.until(ctx, t, "kubectl --kubeconfig checker.kubeconfig -n nodefence get configmap nodefence -o name", "configmap/nodefence")
	n.until(ctx, t, "kubectl --kubeconfig checker.kubeconfig -n nodefence get secret bmc", "Forbidden")
	return ctx, n
}

// expectProtection expects the scheduled check to pass, with one warning about what it may not read.
func (n *newcomer) expectProtection(ctx context.Context, t *testing.T, after string) {
	t.Helper()
	began := time.Now()
	out := n.run(ctx, t, scheduledCheck+" --wait 10m")
	t.Logf("after %s, the check passed in %s", after, time.Since(began).Round(time.Second))
	if !strings.HasSuffix(out, "\nProtected nodes: 3 of 3 (3 in Confirm mode).\n") {
		t.Errorf("after %s: the check does not end with three protected nodes", after)
	}
	if got := strings.Count(out, "\nweak "); got != 1 || strings.Contains(out, "create secret") {
		t.Errorf("after %s: got %d warnings, want one about what was not checked, and no advice to replace a Secret", after, got)
	}
}

// expectNoProtection repeats the scheduled check until it names the cause. Every run must fail, including the first, when the stored
// results are still those from before the change. Each is long enough for the leader to read its Secrets and CAs.
func (n *newcomer) expectNoProtection(ctx context.Context, t *testing.T, after, cause string) {
	t.Helper()
	for range 5 {
		out := n.run(ctx, t, scheduledCheck+" --wait 80s; echo status $?")
		if !strings.HasSuffix(out, "status 2\n") {
			t.Fatalf("after %s: the check did not exit with 2", after)
		}
		if _, report, _ := strings.Cut(out, "Problems and warnings"); strings.Contains(unwrapped(report), cause) {
			return
		}
	}
	t.Fatalf("after %s: the check never named %q", after, cause)
}
