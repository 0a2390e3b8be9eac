package installation

import (
	"fmt"
	"path"
)

// helmUpgrade ends every remedy for a Helm installation. Helm refuses to take over an object that kubectl has created,
// and reverts one that kubectl has changed.
const helmUpgrade = "upgrade or sync the Helm release"

// applyCommand returns the command that applies this binary's version of the manifest's file, or the equivalent for Helm.
func (m manifest) applyCommand() string {
	if m.helm {
		return m.helmRemedy()
	}
	where := ""
	if m.namespace != DefaultNamespace {
		where = "--namespace " + m.namespace + " "
	}
	return "nodefence manifests " + where + m.file + " | kubectl apply -f -"
}

// helmRemedy names the chart's value for an optional manifest, which is the name of its directory.
func (m manifest) helmRemedy() string {
	value := path.Base(path.Dir(m.file))
	switch {
	case m.file == "rbac/owners.yaml":
		value = "owners"
	case m.GetAnnotations()[neededForAnnotation] == "":
		return helmUpgrade + ", with the chart of this version of nodefence"
	}
	return fmt.Sprintf("set the value %s to true, then %s", value, helmUpgrade)
}

// helmSecretRemedy returns how to let the controller read a Secret in its own namespace.
func helmSecretRemedy(name string) string {
	return fmt.Sprintf("add %s to the value secrets (or omit that value, if config is a mapping), then %s", name, helmUpgrade)
}
