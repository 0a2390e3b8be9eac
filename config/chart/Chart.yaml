apiVersion: v2
name: nodefence
description: Fences failed nodes by proving that their machines are off, so that their workloads can fail over
type: application
# The release process sets both, with helm package --version --app-version.
version: 0.0.0-dev
appVersion: dev
annotations:
  # Only the workflow that pushes the image sets this to "true".
  nodefence.io/image-published: "false"
# config/rbac/requests.yaml contains a ValidatingAdmissionPolicy, which needs Kubernetes 1.30.
kubeVersion: ">=1.30.0-0"
home: https://github.com/nodefence/nodefence
sources:
- https://github.com/nodefence/nodefence
