{{- /* Adapts a shared manifest to the namespace and the Secrets of this release. */}}
{{- define "nodefence.here" -}}
{{- $here := (index . 0).Release.Namespace }}
{{- index . 1 | replace "namespace: nodefence" (printf "namespace: %s" $here) | replace "kubectl -n nodefence " (printf "kubectl -n %s " $here) | replace "system:serviceaccount:nodefence:" (printf "system:serviceaccount:%s:" $here) | replace "resourceNames: [bmc]" (printf "resourceNames: %s" (toJson (index . 0).Values.secrets)) }}
{{- end }}

{{- /* Like nodefence.here, but also adds the ServiceAccount annotations. */}}
{{- define "nodefence.account" -}}
{{- $text := include "nodefence.here" . }}
{{- with (index . 0).Values.serviceAccountAnnotations }}
{{- $before := "kind: ServiceAccount\nmetadata:\n" }}
{{- $text = replace $before (printf "%s  annotations: %s\n" $before (toJson .)) $text }}
{{- end }}
{{- $text }}
{{- end }}

{{- define "nodefence.labels" -}}
app.kubernetes.io/name: nodefence
{{- end }}
