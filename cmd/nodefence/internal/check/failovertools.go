package check

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/providers"
)

// failoverTool is a program that can remove pods or attachments from an unreachable node without
// proof that its machine is off, or whose own fencing can hit a healthy node. docs/storage.md cites the source of each.
type failoverTool struct {
	name string
	// group is an API group that the tool installs. Every user may list the groups, whereas a
	// forbidden read does not show whether the tool exists.
	group string
	// effect completes the sentence "it ...".
	effect, remedy string
	// enabled returns the setting or object that turns the behaviour on, or "" if it is off.
	enabled func(ctx context.Context, s *toolScan, group string) (string, error)
}

const withoutProof = ", without proof that the machine is off, so a workload can run twice"

var failoverTools = []failoverTool{
	{
		"Longhorn", "longhorn.io", "force-deletes pods and their attachments on a NotReady node" + withoutProof,
		"set Longhorn's setting node-down-pod-deletion-policy to do-nothing", longhornEnabled,
	},
	{
		"Harvester", "harvesterhci.io", "sets the out-of-service taint on an unreachable node" + withoutProof,
		`set "enable" to false in Harvester's setting vm-force-reset-policy`, harvesterEnabled,
	},
	{
		"Kueue", "kueue.x-k8s.io", "force-deletes pods annotated with kueue.x-k8s.io/safe-to-forcefully-delete on an unreachable node" + withoutProof,
		"disable Kueue's feature gate FailureRecoveryPolicy, or use its annotation only on pods that can safely run twice", kueueEnabled,
	},
	{
		"Stork (Portworx)", "stork.libopenstorage.org", "force-deletes pods and their attachments on an unreachable node" + withoutProof,
		`run Stork with --health-monitor=false (in a StorageCluster, set health-monitor: "false" in spec.stork.args)`, storkEnabled,
	},
	{
		"Trident", "trident.netapp.io", "force-deletes pods and their attachments on an unhealthy node if enableForceDetach is set" + withoutProof,
		"remove the TridentNodeRemediationTemplate from the NodeHealthCheck, and keep enableForceDetach", tridentEnabled,
	},
	{
		"Dell CSM for Resiliency", "storage.dell.com", "revokes an unreachable node's access to the array, then force-deletes its labelled pods" + withoutProof,
		"remove the label podmon.dellemc.com/driver from pods that must never run twice, or disable podmon", podmonEnabled,
	},
	{
		"Piraeus HA controller (LINSTOR)", "piraeus.io", "force-deletes pods and their attachments on a node that has lost DRBD quorum" + withoutProof,
		"if its pods must never run twice, set spec.highAvailabilityController.enabled to false in the LinstorCluster", piraeusEnabled,
	},
	{
		"Rook", "ceph.rook.io", "blocklists the current clients of a tainted node's volumes, which can include the healthy node that has taken them over",
		"upgrade Rook to v1.14.12, or to v1.15.4 or later, or set " + rookSetting + ` to "false" in the ConfigMap ` + rookConfigMap, rookEnabled,
	},
}

// failoverToolFindings warns about each tool whose behaviour is or may be on. The findings are Weak
// even if a read fails, because nodefence does not need these permissions.
func failoverToolFindings(ctx context.Context, s *toolScan) (findings []installation.Finding) {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	if err := s.discover(ctx); err != nil {
		return []installation.Finding{uncheckedFinding("other failover tools", err)}
	}
	for _, tool := range failoverTools {
		setting, err := tool.enabled(ctx, s, tool.group)
		f := installation.Finding{Status: installation.Weak, What: "failover by " + tool.name, Remedy: tool.remedy}
		risk := "it " + tool.effect
		switch {
		case setting != "":
			f.Message = providers.Sanitize(setting) + ": " + risk
		case err != nil && s.versions[tool.group] != "":
			unchecked := uncheckedFinding(f.What, err)
			f.Forbidden = unchecked.Forbidden
			f.Message = "cannot tell whether this is enabled (" + unchecked.Message + "); if so, " + risk
		default:
			continue
		}
		findings = append(findings, f)
	}
	return append(findings, driverFencingFindings(ctx, s)...)
}

// setting is a Setting of Longhorn or Harvester.
type setting struct {
	Value   string `json:"value"`
	Default string `json:"default"`
}

func longhornEnabled(ctx context.Context, s *toolScan, group string) (string, error) {
	const name = "node-down-pod-deletion-policy"
	settings, err := listCustom[setting](ctx, s, group, "settings", "metadata.name="+name)
	for _, set := range settings {
		if set.Value != "" && set.Value != "do-nothing" {
			return name + " is " + set.Value, nil
		}
	}
	return "", err
}

func harvesterEnabled(ctx context.Context, s *toolScan, group string) (string, error) {
	const name = "vm-force-reset-policy"
	settings, err := listCustom[setting](ctx, s, group, "settings", "metadata.name="+name)
	for _, set := range settings {
		var policy struct {
			Enable bool `json:"enable"`
		}
		if err := json.Unmarshal([]byte(cmp.Or(set.Value, set.Default)), &policy); err != nil {
			return "", fmt.Errorf("decode %s: %w", name, err)
		}
		if policy.Enable {
			return name + " is enabled", nil
		}
	}
	return "", err
}

func kueueEnabled(ctx context.Context, s *toolScan, _ string) (string, error) {
	return s.findContainer(func(w *workload, c *corev1.Container) (bool, error) {
		if !strings.HasPrefix(imageName(c), "kueue") && w.Spec.Template.Labels["app.kubernetes.io/name"] != "kueue" {
			return false, nil
		}
		gates, err := kueueGates(ctx, s, w, c)
		if on, set := gates["FailureRecoveryPolicy"]; set {
			return on, err
		}
		return gates["AllAlpha"], err
	})
}

// kueueGates returns the feature gates that Kueue's flag sets, or else its configuration file.
func kueueGates(ctx context.Context, s *toolScan, w *workload, c *corev1.Container) (map[string]bool, error) {
	gates := map[string]bool{}
	if list := flagValue(c, "feature-gates"); list != "" {
		for gate := range strings.SplitSeq(list, ",") {
			name, value, _ := strings.Cut(gate, "=")
			gates[strings.TrimSpace(name)] = !isFalse(strings.TrimSpace(value))
		}
	}
	file := flagValue(c, "config")
	if file == "" || len(gates) > 0 {
		return gates, nil
	}
	text, err := s.mountedFile(ctx, w, c, file)
	if err != nil {
		return nil, err
	}
	var config struct {
		FeatureGates map[string]bool `json:"featureGates"`
	}
	if yaml.Unmarshal([]byte(text), &config) != nil {
		return nil, fmt.Errorf("%s of %s is not a valid configuration", file, w)
	}
	return config.FeatureGates, nil
}

// storkEnabled finds a Stork with a storage driver. Its health monitor is on by default.
func storkEnabled(_ context.Context, s *toolScan, _ string) (string, error) {
	return s.findContainer(func(_ *workload, c *corev1.Container) (bool, error) {
		isStork := imageName(c) == "stork" || len(c.Command) > 0 && path.Base(c.Command[0]) == "stork"
		return isStork && cmp.Or(flagValue(c, "driver"), flagValue(c, "d")) != "" && !isFalse(flagValue(c, "health-monitor")), nil
	})
}

// tridentEnabled finds a NodeHealthCheck that delegates to Trident, which does nothing by itself.
func tridentEnabled(ctx context.Context, s *toolScan, _ string) (string, error) {
	type step struct {
		RemediationTemplate corev1.ObjectReference `json:"remediationTemplate"`
	}
	type healthCheck struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     struct {
			RemediationTemplate    corev1.ObjectReference `json:"remediationTemplate"`
			EscalatingRemediations []step                 `json:"escalatingRemediations"`
		} `json:"spec"`
	}
	checks, err := listCustom[healthCheck](ctx, s, "remediation.medik8s.io", "nodehealthchecks", "")
	for i := range checks {
		c := &checks[i]
		steps := slices.Concat(c.Spec.EscalatingRemediations, []step{{c.Spec.RemediationTemplate}})
		if slices.ContainsFunc(steps, func(s step) bool { return s.RemediationTemplate.Kind == "TridentNodeRemediationTemplate" }) {
			return "used by NodeHealthCheck " + c.Metadata.Name, nil
		}
	}
	return "", err
}

func podmonEnabled(_ context.Context, s *toolScan, _ string) (string, error) {
	return s.findContainer(func(_ *workload, c *corev1.Container) (bool, error) {
		// Unrelated programs are called podmon too, but only this one takes a CSI socket.
		return (c.Name == "podmon" || imageName(c) == "podmon") && flagValue(c, "csisock") != "" && flagValue(c, "mode") != "node", nil
	})
}

func piraeusEnabled(_ context.Context, s *toolScan, _ string) (string, error) {
	return s.findContainer(func(_ *workload, c *corev1.Container) (bool, error) {
		name := imageName(c)
		return strings.HasSuffix(name, "ha-controller") && (strings.HasPrefix(name, "piraeus") || strings.HasPrefix(name, "linstor")), nil
	})
}

// imageName returns the last element of a container's image, without its tag or digest.
func imageName(c *corev1.Container) string {
	name, _ := splitImage(c)
	return name
}

// splitImage returns the last element of a container's image and its tag, which may be empty.
func splitImage(c *corev1.Container) (name, tag string) {
	image, _, _ := strings.Cut(c.Image, "@")
	name, tag, _ = strings.Cut(path.Base(image), ":")
	return name, tag
}

// flagValue returns the last value of a flag with one or two dashes, or "". A flag without a value
// yields the next argument, so test Boolean flags with isFalse.
func flagValue(c *corev1.Container, name string) (value string) {
	args := slices.Concat(c.Command, c.Args)
	for i, arg := range args {
		key, rest, joined := strings.Cut(arg, "=")
		switch {
		case key != "-"+name && key != "--"+name:
		case joined:
			value = rest
		case i+1 < len(args) && !isFalse(args[i+1]): // "--flag false" does not disable a Boolean flag
			value = args[i+1]
		default:
			value = "true"
		}
	}
	return value
}

// isFalse reports whether s is certainly false. A reference such as $(VAR) may be true.
func isFalse(s string) bool {
	on, err := strconv.ParseBool(s)
	return err == nil && !on
}
