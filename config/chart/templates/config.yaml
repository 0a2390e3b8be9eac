{{- /* shared.yaml validates the configuration. */}}
{{- $metadata := dict "name" "nodefence" "namespace" .Release.Namespace }}
{{- $data := merge (dict "config.yaml" (include "nodefence.config" .)) (.Values.files | default dict) }}
{{- include "nodefence.object" (list . (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" $metadata "data" $data)) }}
