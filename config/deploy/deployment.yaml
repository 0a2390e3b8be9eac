apiVersion: apps/v1
kind: Deployment
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
spec:
  # One leads, and the other takes over when the leader's own node dies.
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: nodefence
  strategy:
    type: RollingUpdate
    # Never a third: in a cluster of two nodes there is no place for it.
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
      # It ends within 8 s: what it has begun, the leader's lease, the open connections.
      terminationGracePeriodSeconds: 15
      affinity:
        podAntiAffinity:
          # Required, not preferred: two on one node die together.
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
      # The control plane outlives the workers that are to be fenced.
      - key: node-role.kubernetes.io/control-plane
        operator: Exists
        effect: NoSchedule
      # A replica on a silent node is replaced after half a minute instead of five.
      # The out-of-service taint is not tolerated: it has to remove this pod as well.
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
        # When this node falls silent, the other replica leads.
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        ports:
        - name: metrics
          containerPort: 9469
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
        # Measured: docs/performance.md. No limits: it needs most when most has failed.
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
        # The whole directory: a file that is mounted with subPath is never updated.
        - name: config
          mountPath: /etc/nodefence
          readOnly: true
      volumes:
      - name: config
        configMap:
          name: nodefence
