package cli

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation"
)

// ValidateNamespace rejects an invalid name at startup. Otherwise it would surface only in failed
// leader elections.
func ValidateNamespace(name string) error {
	if problems := validation.IsDNS1123Label(name); len(problems) > 0 {
		return fmt.Errorf("--namespace: %.80q is not a valid namespace name; use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit", name)
	}
	return nil
}

// ValidateNodeName rejects an invalid Node name. An empty name is accepted.
func ValidateNodeName(name string) error {
	if problems := validation.IsDNS1123Subdomain(name); name != "" && len(problems) > 0 {
		return fmt.Errorf("--node: %.80q is not a valid Node name; see kubectl get nodes", name)
	}
	return nil
}
