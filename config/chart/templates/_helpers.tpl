{{- /*
The templates read newer values with get and dig, because helm upgrade --reuse-values
replaces this chart's defaults with those of the installed version.
*/}}

{{- /* Returns a file of generated/, adapted to the namespace of this release. Takes (list $ PATH). */}}
{{- define "nodefence.file" -}}
{{- $here := (first .).Release.Namespace }}
{{- (first .).Files.Get (last .) | required (printf "the chart has no %s" (last .)) | replace "\r\n" "\n" | replace "namespace: nodefence" (printf "namespace: %s" (toYaml $here)) | replace "kubectl -n nodefence " (printf "kubectl -n %s " $here) | replace "system:serviceaccount:nodefence:" (printf "system:serviceaccount:%s:" $here) }}
{{- end }}

{{- /* A Deployment's selector is immutable, so these labels must never change. */}}
{{- define "nodefence.selector" -}}
app.kubernetes.io/name: nodefence
{{- end }}

{{- define "nodefence.labels" -}}
{{- $own := dict
  "app.kubernetes.io/name" "nodefence"
  "app.kubernetes.io/instance" .Release.Name
  "app.kubernetes.io/version" (include "nodefence.labelValue" .Chart.AppVersion)
  "app.kubernetes.io/managed-by" .Release.Service
  "helm.sh/chart" (include "nodefence.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version)) }}
{{- include "nodefence.withCommonLabels" (list . $own) }}
{{- end }}

{{- /* Prints labels with global.commonLabels added, which never replace one of them. Takes (list $ LABELS). */}}
{{- define "nodefence.withCommonLabels" -}}
{{- merge dict (last .) (dig "global" "commonLabels" dict (first .).Values.AsMap) | toYaml }}
{{- end }}

{{- define "nodefence.labelValue" -}}
{{- replace "+" "_" . | trunc 63 | trimAll "-_." }}
{{- end }}

{{- /* Prints an object with the chart's labels added to its own. Takes (list $ OBJECT). */}}
{{- define "nodefence.object" }}
---
{{ merge (last .) (dict "metadata" (dict "labels" (include "nodefence.labels" (first .) | fromYaml))) | toYaml }}
{{- end }}

{{- define "nodefence.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with get .Values.image "digest" }}@{{ . }}{{ end }}
{{- end }}

{{- define "nodefence.podSecurityContext" -}}
{{- $default := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- mergeOverwrite $default (get .Values "securityContext" | default dict) | toYaml }}
{{- end }}

{{- define "nodefence.containerSecurityContext" -}}
{{- $default := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- mergeOverwrite $default (get .Values "containerSecurityContext" | default dict) | toYaml }}
{{- end }}

{{- /* Returns a duration in seconds. dateModify knows every unit except days and weeks. */}}
{{- define "nodefence.seconds" -}}
{{- $start := toDate "2006" "2000" }}
{{- $seconds := 0.0 }}
{{- range regexFindAll "[0-9.]+[^0-9.]+" (toString .) -1 }}
  {{- $hours := get (dict "d" 24 "w" 168) (regexFind "[^0-9.]+" .) | default 1 }}
  {{- $seconds = ((dateModify (regexReplaceAll "[dw]" . "h") $start).Sub $start).Seconds | mulf $hours | addf $seconds }}
{{- end }}
{{- ternary -1 1 (hasPrefix "-" (toString .)) | mulf $seconds }}
{{- end }}
