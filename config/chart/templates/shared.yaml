{{- /*
The resources and the permissions are the files that kustomize applies, too: crd and rbac
are links, and so is alerts. Here and not in crds/, because Helm never upgrades what lies there.
*/}}
{{- range $path, $_ := .Files.Glob "crd/*.yaml" }}
---
{{ $.Files.Get $path }}
{{- else }}
{{- fail "the chart has no crd/: it is a link to config/crd, which this copy of the chart has lost" }}
{{- end }}
{{- range $path, $_ := .Files.Glob "rbac/*.yaml" }}
{{- if not (or (eq $path "rbac/namespace.yaml") (and (eq $path "rbac/owners.yaml") (not $.Values.owners))) }}
---
{{ include "nodefence.account" (list $ ($.Files.Get $path)) }}
{{- end }}
{{- end }}
{{- if .Values.alerts }}
{{- range $path, $_ := .Files.Glob "alerts/*.yaml" }}
---
{{ include "nodefence.here" (list $ ($.Files.Get $path)) }}
{{- end }}
{{- end }}
{{- range $piece := list "retire" "fast" "drain" "medik8s" "impact" "detectors" }}
{{- if index $.Values $piece }}
---
{{ include "nodefence.here" (list $ ($.Files.Get (printf "rbac/%s/%s.yaml" $piece $piece))) }}
{{- end }}
{{- end }}
