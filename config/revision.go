package config

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
)

// Revision identifies how the path reaches a node's machine. settings changes with the provider's settings, its CAs and the
// node's entry. credentials is the same for all machines that read the same credentials. Neither contains a secret.
func (mp *ManagementPath) Revision(node NodeView) (settings, credentials string) {
	entry, _ := mp.Entry(node) // A missing entry is empty.
	return mp.provider.revision + hashOf(entry), mp.name + hashOf(mp.ProviderFor(node.Name).From)
}

// hashOf returns a hash of a part of the configuration.
func hashOf[T any](part T) string {
	text, _ := json.Marshal(part) // It was decoded from JSON.
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}
