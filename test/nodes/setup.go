package main

import (
	"context"
	_ "embed" // for the configuration and the workload
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/nodefence/nodefence/test/nodes/internal/artifacts"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// setup is a state of the cluster that is cached as a snapshot. In all but booted, the writer runs on
// node-1, and nodefence's replicas run on the other nodes.
type setup string

const (
	booted           setup = "booted"
	withoutNodefence setup = "none"
	// byManifests uses Redfish.
	byManifests setup = "manifests"
	// byHelm uses IPMI. The watchdog agent runs on all nodes, and is armed on node-1.
	byHelm setup = "helm"
	// earlierVersion is byManifests with earlierCommit.
	earlierVersion setup = "earlier"
)

// The names of nodefence's images in the testbed's registry.
const (
	currentImage = "nodefence"
	earlierImage = "nodefence-earlier"
)

// mode is a mode of nodefence. The configuration has a group for each, which a node label selects.
type mode string

const (
	confirm mode = "Confirm"
	fence   mode = "Fence"
	// confirmInit is Confirm with taint.fast and proof.watch, as nodefence init writes them.
	confirmInit mode = "Confirm-init"
	// fenceSilent is Fence with powerOff.whenSilent.
	fenceSilent mode = "Fence-silent"
	// fenceBroken is Fence with powerOff.whenBroken.
	fenceBroken mode = "Fence-broken"
	// fenceDegraded is fenceBroken with illness.powerOff.
	fenceDegraded mode = "Fence-degraded"
)

// Label returns the name of the mode's group, which is also the value of the label.
func (m mode) Label() string { return strings.ToLower(string(m)) }

// Mode returns the value of the group's mode key.
func (m mode) Mode() string {
	name, _, _ := strings.Cut(string(m), "-")
	return name
}

// FromInit reports whether the group has the settings of nodefence init.
func (m mode) FromInit() bool { return m == confirmInit }

// WhenSilent returns the value of the group's powerOff.whenSilent.
func (m mode) WhenSilent() bool { return m == fenceSilent }

// WhenBroken returns the value of the group's powerOff.whenBroken.
func (m mode) WhenBroken() bool { return m == fenceBroken || m == fenceDegraded }

// WhenDegraded returns the value of the group's illness.powerOff.
func (m mode) WhenDegraded() bool { return m == fenceDegraded }

var (
	//go:embed config.yaml.tmpl
	configTemplate string
	//go:embed writer.yaml
	writerManifest string
)

// volumeManifest offers the shared disk through the in-tree Fibre Channel plugin, which finds any
// SCSI disk by its WWID. Only the attach/detach controller keeps the volume on one node at a time.
const volumeManifest = `apiVersion: v1
kind: PersistentVolume
metadata: {name: shared}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  volumeMode: Block
  fc: {wwids: ["` + testbed.SharedDiskID + `"]}
---
`

func (r *run) hasNodefence() bool { return r.release(r.Setup).Commit != "" }

// install brings a cluster into its setup, with the commands of the manual.
func (r *run) install() {
	r.awaitNodes()
	if r.Setup == booted {
		return
	}
	if r.hasNodefence() {
		r.shell("kubectl label nodes --all lab.test/mode=" + confirm.Label() + "; kubectl cordon node-1")
		for _, m := range r.bed.Machines {
			r.shell("kubectl annotate node " + m.Name() + " nodefence.io/bmc-address=" + m.BMC.Address)
		}
		r.writeConfiguration()
		switch r.Setup {
		case byHelm:
			r.installChart()
		case earlierVersion:
			r.applyManifests(r.Earlier, earlierImage)
		default:
			r.applyManifests(r.Release, currentImage)
		}
		r.shell("kubectl uncordon node-1")
	}
	r.writeFile("writer.yaml", volumeManifest+writerManifest)
	r.placeWriter(r.bed.Machines[0], "kubectl apply -f writer.yaml")
	r.awaitSteady()
}

func (r *run) writeFile(name, text string) {
	r.do("write "+name, func(context.Context) error {
		return os.WriteFile(filepath.Join(r.Testbed.Dir, name), []byte(text), 0o600)
	})
}

func (r *run) writeConfiguration() {
	modes := []mode{confirm, fence}
	if r.Setup == byManifests {
		modes = append(modes, confirmInit, fenceSilent, fenceBroken, fenceDegraded)
	}
	var text strings.Builder
	err := template.Must(template.New("").Parse(configTemplate)).Execute(&text, struct {
		Helm        bool
		Modes       []mode
		Fingerprint string
	}{r.Setup == byHelm, modes, r.bed.Machines[0].BMC.Fingerprint})
	if err != nil {
		r.fail(err)
	}
	r.writeFile("nodefence.yaml", text.String())
	r.writeFile("bmc.yaml", fmt.Sprintf("username: %s\npassword: %s\n", testbed.BMCUser, testbed.BMCPassword))
}

func (r *run) applyManifests(release artifacts.Release, image string) {
	r.shellWith(release, "nodefence manifests --all --config nodefence.yaml --account bmc=bmc.yaml --image lab.test/"+image+":"+release.Version+
		" | kubectl apply --server-side --force-conflicts -f -")
	r.shell("kubectl -n nodefence rollout status deployment/nodefence")
}

func (r *run) installChart() {
	r.shell(fmt.Sprintf("helm install nodefence %q --namespace nodefence --create-namespace --set image.repository=lab.test/%s --set-file config=nodefence.yaml"+
		" --set watchdog.enabled=true --set 'watchdog.extraArgs={--allow-virtual-for-tests}'", r.Release.Chart, currentImage))
	r.shell(fmt.Sprintf("kubectl -n nodefence create secret generic bmc --from-literal=username=%s --from-literal=password=%s", testbed.BMCUser, testbed.BMCPassword))
	r.shell("kubectl -n nodefence rollout status deployment/nodefence")
	r.shell("kubectl -n nodefence-watchdog rollout status daemonset/nodefence-agent")
	r.shell("nodefence watchdog test node-1")
}

// placeWriter runs a command that creates the writer's pod, while only m accepts pods.
func (r *run) placeWriter(m *testbed.Machine, command string) {
	others := "-l kubernetes.io/hostname!=" + m.Name()
	r.shell("kubectl cordon " + others + "; " + command)
	r.await("the writer runs on "+m.Name(), func(context.Context) error {
		if r.bed.Writes.Latest().Node() != m.Name() {
			return errors.New("no acknowledgement has come from there")
		}
		return nil
	})
	r.shell("kubectl uncordon " + others)
}

func (r *run) setMode(m mode) {
	r.shell("kubectl label nodes --all --overwrite lab.test/mode=" + m.Label())
	r.await("nodefence is in mode "+string(m), func(ctx context.Context) error {
		machines, err := r.fencingMachines(ctx)
		for _, machine := range machines {
			if machine.Status.Mode != m.Mode() {
				return fmt.Errorf("%s is in mode %s", machine.Name, machine.Status.Mode)
			}
			if k := machine.Status.Kubelet; m.WhenSilent() && (k == nil || k.Address == "") {
				return fmt.Errorf("the kubelet's port on %s is not verified", machine.Name)
			}
		}
		return err
	})
}
