# Optional: listen for machines that are writing a crash dump (docs/configuration.md), on host port 7410 of the
# nodes that run the replicas.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target:
    kind: Deployment
    name: nodefence
  patch: |
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --kdump-listen=:7410
    - op: add
      path: /spec/template/spec/containers/0/ports/-
      value:
        name: kdump
        protocol: UDP
        containerPort: 7410
        hostPort: 7410
