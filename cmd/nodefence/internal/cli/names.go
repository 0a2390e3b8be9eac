package cli

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation"
)

// ValidateNamespace refuses a name that Kubernetes would refuse, at each try, only once somebody is to lead.
func ValidateNamespace(name string) error {
	if problems := validation.IsDNS1123Label(name); len(problems) > 0 {
		return fmt.Errorf("--namespace: %.80q is not a valid namespace name; use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit", name)
	}
	return nil
}

// ValidateNodeName does the same for the name of a Node, which may be empty.
func ValidateNodeName(name string) error {
	if problems := validation.IsDNS1123Subdomain(name); name != "" && len(problems) > 0 {
		return fmt.Errorf("--node: %.80q is not a valid Node name; see kubectl get nodes", name)
	}
	return nil
}
