{{- /*
The agent's objects are the file that `nodefence watchdog manifests` prints: watchdog is a link.
They have their own namespace, whatever the release's namespace is.
*/}}
{{- if .Values.watchdog.enabled }}
{{- $text := .Files.Get "watchdog/agent.yaml" | required "the chart has no watchdog/: it is a link to config/watchdog, which this copy of the chart has lost" }}
{{- range splitList "\n---\n" $text }}
{{- $object := fromYaml . }}
{{- if eq $object.kind "DaemonSet" }}
{{- $pod := $object.spec.template.spec }}
{{- $agent := first $pod.containers }}
{{- $_ := set $agent "image" (printf "%s:%s" $.Values.image.repository ($.Values.image.tag | default $.Chart.AppVersion)) }}
{{- $_ = set $agent "args" (concat $agent.args $.Values.watchdog.extraArgs) }}
{{- with $.Values.imagePullSecrets }}
{{- $_ = set $pod "imagePullSecrets" . }}
{{- end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
