# The configuration, as text: --set-file config=nodefence.yaml
# Empty: config/samples/observe.yaml, which changes nothing in the cluster.
config: ""
# More files beside the configuration in /etc/nodefence, such as the CA of your BMCs:
# --set-file 'files.bmc-ca\.pem=bmc-ca.pem'
files: {}

# The Secrets that it may read, in its own namespace: those that the configuration names.
secrets: [bmc]

image:
  repository: ghcr.io/nodefence/nodefence
  # Empty: the chart's appVersion.
  tag: ""
imagePullSecrets: []

replicas: 2
# More arguments of `nodefence controller`.
extraArgs: []
# More of the pod, as Kubernetes has it: credentials as files (credentials.directory), a workload identity.
env: []
volumes: []
volumeMounts: []
podLabels: {}
# Annotations of the ServiceAccount, such as the role that a cloud gives it.
serviceAccountAnnotations: {}
# Tell those who own workloads by Events in their namespaces what the loss of a node means for them.
owners: true
# Permit the deletion of Nodes whose machines will not come back.
retire: false
# Permit what taint.fast does: call silent nodes not Ready, end pods that are being deleted.
fast: false
# Permit what illness.drain does: cordon ill nodes, evict their pods.
drain: false
# Scraping and alerts for the Prometheus Operator, whose resources have to be there.
alerts: false
# See at once what Medik8s deals with. Set it only where the namespace medik8s-leases exists.
medik8s: false
# Permit what impact.every does: read what a loss would cost.
impact: false
# Hear detectors that ask by a resource, as Medik8s' NodeHealthCheck does (docs/detectors.md).
detectors: false
# Hear machines that write a crash dump, on this port of the nodes (docs/configuration.md).
kdump:
  enabled: false
  port: 7410
# Run the watchdog agent on every node, in the namespace nodefence-watchdog (docs/providers/watchdog.md).
# It uses image and imagePullSecrets; those Secrets must also exist in that namespace.
watchdog:
  enabled: false
  # More arguments of nodefence-agent, such as --domain-label=example.com/rack.
  extraArgs: []

# Measured: docs/performance.md. No limits: it needs most when most has failed.
resources:
  requests:
    cpu: 50m
    memory: 128Mi
priorityClassName: system-cluster-critical
nodeSelector: {}
tolerations:
# The control plane outlives the workers that are to be fenced.
- key: node-role.kubernetes.io/control-plane
  operator: Exists
  effect: NoSchedule
# A replica on a silent node is replaced after half a minute instead of five. Never
# tolerate node.kubernetes.io/out-of-service: it has to remove this pod as well.
- key: node.kubernetes.io/not-ready
  operator: Exists
  effect: NoExecute
  tolerationSeconds: 30
- key: node.kubernetes.io/unreachable
  operator: Exists
  effect: NoExecute
  tolerationSeconds: 30
