// Package config parses, validates and reloads the configuration file, and turns it into the values
// that other packages use: fencing.Policy, providers.Driver, providers.Machine and
// providers.Credentials. A file is accepted or rejected as a whole, and every problem is reported
// with its path and line.
//
// The package has no Kubernetes client: callers pass Nodes as NodeView and Secrets through
// SecretGetter. fencing.Policy.Validate checks the bounds of a policy, and each driver checks its
// own options.
//
// Start with types.go (the schema) and policykeys.go (its mapping to fencing.Policy). Then read
// parse.go, yaml.go and decode.go (parsing), validate*.go, lookup.go, management_path.go and
// credentials.go (queries), and watch.go (reload). The reference in docs/configuration.md is
// generated from the types.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package config
