# The agent of the watchdog driver (docs/providers/watchdog.md). It arms only a watchdog that has passed its test.
# Requires Kubernetes 1.30 or later.
#
# An agent needs the first four objects to disarm. Helm, Argo CD and Flux do not wait for pods to exit, so they must keep these objects.
apiVersion: v1
kind: Namespace
metadata:
  name: nodefence-watchdog
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/name: nodefence-agent
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: nodefence-agent
  namespace: nodefence-watchdog
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/name: nodefence-agent
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-agent
  namespace: nodefence-watchdog
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/name: nodefence-agent
rules:
# To renew its own Lease, and to find peers.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, create, update]
# To be admitted on OpenShift.
- apiGroups: [security.openshift.io]
  resources: [securitycontextconstraints]
  resourceNames: [privileged]
  verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence-agent
  namespace: nodefence-watchdog
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    app.kubernetes.io/name: nodefence-agent
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: nodefence-agent}
subjects:
- {kind: ServiceAccount, name: nodefence-agent, namespace: nodefence-watchdog}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-agent
rules:
# To learn its failure domain, and to make its Node the owner of its Lease.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]
# To see whether resetting a peer's machine would lead to a failover.
- apiGroups: [nodefence.io]
  resources: [fencingcases]
  verbs: [list]
# To reach the API servers directly when the Service "kubernetes" does not work.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  resourceNames: [kubernetes]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-agent
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: nodefence-agent}
subjects:
- {kind: ServiceAccount, name: nodefence-agent, namespace: nodefence-watchdog}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-agent
  namespace: kube-node-lease
rules:
# To see whether a peer's kubelet still sends heartbeats.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence-agent
  namespace: kube-node-lease
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: nodefence-agent}
subjects:
- {kind: ServiceAccount, name: nodefence-agent, namespace: nodefence-watchdog}
---
# Outside kube-system, GKE admits a pod of a system priority class only if a quota covers that class. This one limits nothing.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: nodefence-agent
  namespace: nodefence-watchdog
spec:
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [system-node-critical]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: nodefence-agent
  namespace: nodefence-watchdog
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: nodefence-agent
  updateStrategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 10%}
  # Gives each new agent time to find its peers.
  minReadySeconds: 20
  template:
    metadata:
      labels:
        app.kubernetes.io/name: nodefence-agent
    spec:
      serviceAccountName: nodefence-agent
      priorityClassName: system-node-critical
      enableServiceLinks: false
      # Peers must be able to reach each other even if the pod network is down.
      hostNetwork: true
      # One year. The agent normally exits within two seconds. It cannot disarm while it cannot write its Lease, and
      # killing it then resets the machine. A graceful node shutdown uses the kubelet's shorter period instead.
      terminationGracePeriodSeconds: 31536000
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - {key: nodefence.io/watchdog, operator: NotIn, values: [disarmed]}
      tolerations:
      - operator: Exists
      containers:
      - name: agent
        image: ghcr.io/nodefence/nodefence:dev
        command: [/nodefence-agent]
        args:
        - --node=$(NODE_NAME)
        - --address=$(NODE_IP)
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef: {fieldPath: spec.nodeName}
        - name: NODE_IP
          valueFrom:
            fieldRef: {fieldPath: status.hostIP}
        ports:
        - {name: peers, containerPort: 9470, protocol: UDP}
        # No limits and no probes, because stalling or killing the agent resets the machine.
        resources:
          requests: {cpu: 10m, memory: 20Mi}
        securityContext:
          # Only a privileged container can open a host device.
          privileged: true
          runAsUser: 0
          readOnlyRootFilesystem: true
        volumeMounts:
        # Without propagation, the agent would keep volumes mounted after the kubelet unmounts them.
        - {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
        - {name: state, mountPath: /var/lib/nodefence-agent}
      volumes:
      - name: host
        hostPath: {path: /}
      - name: state
        hostPath: {path: /var/lib/nodefence-agent, type: DirectoryOrCreate}
---
# Gives the agents' Lease renewals the same priority as the kubelets'.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: nodefence-agent
spec:
  priorityLevelConfiguration:
    name: node-high
  matchingPrecedence: 410
  distinguisherMethod:
    type: ByUser
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount: {name: nodefence-agent, namespace: nodefence-watchdog}
    resourceRules:
    - apiGroups: [coordination.k8s.io]
      resources: [leases]
      verbs: [get, create, update]
      namespaces: [nodefence-watchdog]
---
# A compromised node cannot write another node's Lease.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-agent-own-lease
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: nodefence-watchdog
    resourceRules:
    - apiGroups: [coordination.k8s.io]
      apiVersions: ["*"]
      resources: [leases]
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: agent
    expression: request.userInfo.username == 'system:serviceaccount:nodefence-watchdog:nodefence-agent'
  validations:
  - expression: object.metadata.name in request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([])
    message: an agent may write only the Lease of its own node
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-agent-own-lease
spec:
  policyName: nodefence-agent-own-lease
  validationActions: [Deny]
---
# An agent that has lost its permissions cannot disarm, so they must outlast its pod. This policy comes last, so that
# kubectl deletes it last.
#
# The parameters are Pods, not Leases, because the API server watches Pods for its own purposes. It stops watching any
# other built-in kind when the last policy that uses it is deleted, and does not resume (kubernetes/kubernetes#130887).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-agent-disarm-first
spec:
  paramKind: {apiVersion: v1, kind: Pod}
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: nodefence-agent
    resourceRules:
    - apiGroups: ["", rbac.authorization.k8s.io]
      apiVersions: ["*"]
      resources: [namespaces, serviceaccounts, roles, rolebindings]
      operations: [DELETE]
  validations:
  - expression: "false"
    messageExpression: >-
      'the watchdog of the pod ' + params.metadata.name + ' may be armed: delete the DaemonSet nodefence-agent first, and
      wait until its pods are gone; force-delete a pod only if its machine is off'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-agent-disarm-first
spec:
  policyName: nodefence-agent-disarm-first
  validationActions: [Deny]
  paramRef:
    namespace: nodefence-watchdog
    selector:
      matchLabels:
        app.kubernetes.io/name: nodefence-agent
    parameterNotFoundAction: Allow
