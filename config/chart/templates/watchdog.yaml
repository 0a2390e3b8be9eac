{{- /*
watchdog is a symlink to the manifest that `nodefence watchdog manifests` prints. The agent's
objects have their own namespace, regardless of the release namespace.
*/}}
{{- if .Values.watchdog.enabled }}
{{- $text := .Files.Get "watchdog/agent.yaml" | required "the chart has no watchdog/: this copy of the chart has lost its symlink to config/watchdog" }}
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
