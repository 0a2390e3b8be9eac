{{- /* config/deploy/deployment.yaml explains these fields. */ -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nodefence
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "nodefence.labels" . | nindent 4 }}
  {{- with get .Values "deploymentAnnotations" }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      {{- include "nodefence.selector" . | nindent 6 }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  template:
    metadata:
      labels:
        {{- /* Without the chart's version, which Flux changes with every commit. */}}
        {{- $labels := omit (include "nodefence.labels" . | fromYaml) "helm.sh/chart" }}
        {{- merge dict (.Values.podLabels | default dict) $labels | toYaml | nindent 8 }}
      {{- with get .Values "podAnnotations" }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: nodefence
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- $dnsPolicy := get .Values "podDnsPolicy" }}
      {{- if get .Values "hostNetwork" }}
      {{- $dnsPolicy = $dnsPolicy | default "ClusterFirstWithHostNet" }}
      hostNetwork: true
      {{- end }}
      {{- with $dnsPolicy }}
      dnsPolicy: {{ . }}
      {{- end }}
      {{- with get .Values "podDnsConfig" }}
      dnsConfig:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with get .Values "hostAliases" }}
      hostAliases:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: 15
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "nodefence.selector" . | fromYaml)) }}
      {{- $affinity := get .Values "affinity" | default dict | deepCopy }}
      {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
      {{- $terms := prepend (dig "podAntiAffinity" $required list $affinity) $apart }}
      affinity:
        {{- mergeOverwrite $affinity (dict "podAntiAffinity" (dict $required $terms)) | toYaml | nindent 8 }}
      topologySpreadConstraints:
      {{- with get .Values "topologySpreadConstraints" }}
      {{- toYaml . | nindent 6 }}
      {{- else }}
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            {{- include "nodefence.selector" . | nindent 12 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- include "nodefence.podSecurityContext" . | nindent 8 }}
      containers:
      - name: nodefence
        image: {{ include "nodefence.image" . }}
        {{- with get .Values.image "pullPolicy" }}
        imagePullPolicy: {{ . }}
        {{- end }}
        args:
        - controller
        - --config=/etc/nodefence/config.yaml
        - --listen=:9469
        {{- if .Values.kdump.enabled }}
        - --kdump-listen=:{{ .Values.kdump.port }}
        {{- end }}
        {{- with .Values.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        {{- with .Values.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        ports:
        - name: metrics
          containerPort: 9469
        {{- if .Values.kdump.enabled }}
        - name: kdump
          protocol: UDP
          containerPort: {{ .Values.kdump.port }}
          hostPort: {{ .Values.kdump.port }}
        {{- end }}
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
        {{- with .Values.resources }}
        resources:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        securityContext:
          {{- include "nodefence.containerSecurityContext" . | nindent 10 }}
        volumeMounts:
        - name: config
          mountPath: /etc/nodefence
          readOnly: true
        {{- with .Values.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
      - name: config
        configMap:
          name: nodefence
      {{- with .Values.volumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
