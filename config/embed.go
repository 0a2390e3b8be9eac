package config

import "embed"

// Manifests are the files that an operator applies before nodefence runs: the
// custom resource, the namespace and the permissions; and the alerts. Tests and the
// demonstration apply the same ones.
//
//go:embed crd/*.yaml rbac/*.yaml rbac/retire/*.yaml rbac/fast/*.yaml rbac/drain/*.yaml rbac/medik8s/*.yaml rbac/impact/*.yaml rbac/detectors/*.yaml alerts/*.yaml
var Manifests embed.FS

// Workload are the files that run nodefence itself, and the shortest configuration.
//
//go:embed deploy/deployment.yaml deploy/disruption.yaml deploy/service.yaml samples/observe.yaml
var Workload embed.FS

// Agent is all that runs the agent of the driver watchdog.
//
//go:embed watchdog/agent.yaml
var Agent string
