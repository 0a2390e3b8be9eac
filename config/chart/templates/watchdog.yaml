{{- /*
This is the manifest that `nodefence watchdog manifests` prints. The agent's
objects have their own namespace, regardless of the release namespace.
*/}}
{{- if .Values.watchdog.enabled }}
{{- $text := .Files.Get "generated/watchdog/agent.yaml" | replace "\r\n" "\n" }}
{{- range splitList "\n---\n" $text }}
{{- $object := fromYaml . }}
{{- if eq $object.kind "DaemonSet" }}
{{- /* Without the chart's own labels, whose versions would restart every agent for each new chart. */}}
{{- $metadata := $object.spec.template.metadata }}
{{- $_ := set $metadata "labels" (include "nodefence.withCommonLabels" (list $ $metadata.labels) | fromYaml) }}
{{- $pod := $object.spec.template.spec }}
{{- $agent := first $pod.containers }}
{{- $_ = set $agent "image" (include "nodefence.image" $) }}
{{- with get $.Values.image "pullPolicy" }}
{{- $_ = set $agent "imagePullPolicy" . }}
{{- end }}
{{- $_ = set $agent "args" (concat $agent.args $.Values.watchdog.extraArgs) }}
{{- with $.Values.imagePullSecrets }}
{{- $_ = set $pod "imagePullSecrets" . }}
{{- end }}
{{- end }}
{{- if or (ne $object.kind "ResourceQuota") (dig "resourceQuota" "enabled" true $.Values.AsMap) }}
{{- include "nodefence.object" (list $ $object) }}
{{- end }}
{{- end }}
{{- end }}
