# Everything that nodefence needs in a cluster: kubectl apply -k config/deploy
# See docs/install.md to add your own configuration and for other options.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../crd
- ../rbac
- ../samples
- deployment.yaml
- disruption.yaml
- service.yaml
