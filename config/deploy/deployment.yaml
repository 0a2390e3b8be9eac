apiVersion: apps/v1
kind: Deployment
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
spec:
  # One replica is the leader. The other takes over if the leader's node fails.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: nodefence
  strategy:
    type: RollingUpdate
    # No surge: a two-node cluster has no room for a third replica.
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: nodefence
    spec:
      serviceAccountName: nodefence
      priorityClassName: system-cluster-critical
      enableServiceLinks: false
      # nodefence needs up to 8 s to finish its current work, give up the leader Lease and close connections.
      terminationGracePeriodSeconds: 15
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        podAntiAffinity:
          # Required rather than preferred, because replicas on the same node fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                app.kubernetes.io/name: nodefence
      topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: nodefence
      tolerations:
      # Allow control-plane nodes, which usually survive a failure of the workers.
      - key: node-role.kubernetes.io/control-plane
        operator: Exists
        effect: NoSchedule
      # OpenShift, and kubeadm before 1.25, use this taint for them.
      - key: node-role.kubernetes.io/master
        operator: Exists
        effect: NoSchedule
      # Replace a replica on an unresponsive node after 30 seconds instead of 5 minutes. Never tolerate the
      # out-of-service taint: it must also remove this pod.
      - key: node.kubernetes.io/not-ready
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 30
      - key: node.kubernetes.io/unreachable
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 30
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: nodefence
        image: ghcr.io/nodefence/nodefence:dev
        args:
        - controller
        - --config=/etc/nodefence/config.yaml
        - --listen=:9469
        env:
        # Lets the other replica take over when this node becomes unresponsive.
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        ports:
        - name: metrics
          containerPort: 9469
        # Allows 10 minutes to start on a slow or overloaded node, before the liveness probe applies.
        startupProbe:
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 5
          failureThreshold: 120
        livenessProbe:
          httpGet:
            path: /healthz
            port: metrics
            scheme: HTTPS
          timeoutSeconds: 5
        readinessProbe:
          httpGet:
            path: /readyz
            port: metrics
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 5
        # See docs/performance.md for sizing. There are no limits, because usage peaks during a large outage.
        resources:
          requests:
            cpu: 50m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        # Mount the whole directory, because a file mounted with subPath is never updated.
        - name: config
          mountPath: /etc/nodefence
          readOnly: true
      volumes:
      - name: config
        configMap:
          name: nodefence
