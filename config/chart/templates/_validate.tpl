{{- /* Fails if a ConfigMap cannot store the configuration. Takes (list $ TEXT). */}}
{{- define "nodefence.validateText" -}}
{{- $values := (first .).Values }}{{ $text := last . }}
{{- $size := len $text }}
{{- range $values.files }}
{{- $size = add $size (len .) }}
{{- end }}
{{- if gt (int $size) 1048576 }}
{{- fail (printf "config and files have %d bytes, but a ConfigMap holds at most 1048576; install with nodefence manifests, which compresses the file (docs/deployment.md#large-configurations)" $size) }}
{{- end }}
{{- if contains "\x00" $text }}{{ fail "config is not UTF-8 text: save it as UTF-8" }}{{ end }}
{{- end }}

{{- /*
Fails if the text repeats a top-level section, even in a second document. The controller rejects such a file, but Helm would
keep one section and withdraw the permissions of the other. Takes (list $ TEXT).

Helm's parser hides repeated keys, so this numbers each possible one, and sees which of them end up at the top level.
*/}}
{{- define "nodefence.validateSections" -}}
{{- $sections := ((first .).Files.Get "generated/types.json" | fromJson).Configuration.properties | keys | join "|" }}
{{- $text := regexReplaceAll `(?m)^(---|\.\.\.)(\s|$)` (last . | replace "\ufeff" "") "\n" }}
{{- $marked := regexReplaceAll (printf `\b(%s)(["']?[ \t]*:)` $sections) $text "${1}\x00${2}" }}
{{- $numbered := list }}
{{- range $i, $part := splitList "\x00" $marked }}{{ $numbered = append $numbered (printf "%s_%d" $part $i) }}{{ end }}
{{- $seen := dict }}
{{- range regexReplaceAll `_\d+$` (join "" $numbered) "" | fromYaml | keys | sortAlpha }}
  {{- $section := regexReplaceAll `_\d+$` . "" }}
  {{- if hasKey $seen $section }}{{ fail (printf "config.%s appears twice; merge the two into one" $section) }}{{ end }}
  {{- $_ := set $seen $section true }}
{{- end }}
{{- end }}

{{- /*
Fails for an invalid configuration. Takes (list $ CONFIG). Helm checks a mapping against values.schema.json, but
cannot look into a string, compare durations or follow references. These checks must accept everything
that the controller accepts. They ignore the types of scalars, because Helm reads a name such as "no" as a boolean.
*/}}
{{- define "nodefence.validate" -}}
{{- $root := first . }}
{{- $config := last . }}
{{- with get $config "Error" }}{{ fail (printf "config is not a YAML mapping; to pass a file, use --set-file: %s" .) }}{{ end }}
{{- $types := $root.Files.Get "generated/types.json" | fromJson }}
{{- include "nodefence.validateValue" (list $types $types.Configuration "config" $config) }}
{{- $names := dict }}
{{- range $section := list "providers" "groups" "notifications" }}
  {{- range dig $section list $config }}
    {{- $id := printf "%s/%v" $section .name }}
    {{- if and (kindIs "string" .name) (hasKey $names $id) }}{{ fail (printf "config.%s: the name %s appears twice" $section .name) }}{{ end }}
    {{- $_ := set $names $id . }}
  {{- end }}
{{- end }}
{{- range $group := $config.groups }}
  {{- range prepend (dig "also" list .) . }}
    {{- if not (hasKey $names (printf "providers/%v" .provider)) }}{{ fail (printf "config.groups: %v uses the provider %v, which is not defined" $group.name .provider) }}{{ end }}
    {{- if ne (get $names (printf "providers/%v" .provider)).driver "watchdog" }}
      {{- include "nodefence.validateMachines" (list $group.name (dig "machine" dict .)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $channel := dig "notifications" list $config }}
  {{- $needed := ternary "credentials" "url" (eq .kind "Shoutrrr") }}
  {{- if not (get . $needed) }}{{ fail (printf "config.notifications: %v has no %s" .name $needed) }}{{ end }}
  {{- range dig "groups" list . }}
    {{- if not (hasKey $names (printf "groups/%v" .)) }}{{ fail (printf "config.notifications: %v names the group %v, which is not defined" $channel.name .) }}{{ end }}
  {{- end }}
{{- end }}
{{- with get $config "heartbeat" }}
  {{- if and (get . "url") (get . "credentials") }}{{ fail "config.heartbeat must have only one of credentials, url" }}{{ end }}
{{- end }}
{{- range concat $config.providers (dig "notifications" list $config) }}
  {{- $file := dig "tls" "caFile" "" . | toString }}
  {{- if and (eq (dir $file) "/etc/nodefence") (not $root.Values.volumeMounts) (not (hasKey ($root.Values.files | default dict) (base $file))) }}
    {{- fail (printf "config: the tls.caFile of %v is not in the pod; add %s to files, or use tls.ca or tls.caSecret" .name (base $file)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* Checks the machines of one management path. Takes (list GROUP MACHINE). */}}
{{- define "nodefence.validateMachines" -}}
{{- $group := first . }}{{ $machine := last . }}
{{- if not (or (hasKey $machine "annotation") (hasKey $machine "template") (get $machine "nodes")) }}
  {{- fail (printf "config.groups: %v needs machine.annotation, machine.template or machine.nodes" $group) }}
{{- end }}
{{- $owners := dict }}
{{- range $node, $entry := dig "nodes" dict $machine }}
  {{- $entry = ternary $entry (dict "address" $entry) (kindIs "map" $entry) }}
  {{- $id := printf "%v %v" $entry.address (get $entry "system") }}
  {{- if and (hasKey $owners $id) (not (get $machine "system")) }}
    {{- fail (printf "config.groups: in %v, the nodes %s and %s have the same address" $group (get $owners $id) $node) }}
  {{- end }}
  {{- $_ := set $owners $id $node }}
{{- end }}
{{- end }}

{{- /* Checks a value against its schema. Takes (list TYPES SCHEMA PATH VALUE). */}}
{{- define "nodefence.validateValue" -}}
{{- $types := index . 0 }}{{ $schema := index . 1 }}{{ $path := index . 2 }}{{ $value := index . 3 }}
{{- with get $schema "$ref" }}{{ $schema = get $types (base .) }}{{ end }}
{{- $shape := get (dict "map" "object" "slice" "array" "invalid" "null") (kindOf $value) }}
{{- if not (ternary (has $shape $schema.type) (without $schema.type "object" "array") (ne $shape "")) }}
  {{- fail (printf "%s must be of type %s" $path (join " or " $schema.type)) }}
{{- else if eq $shape "object" }}
  {{- include "nodefence.validateMapping" (list $types $schema $path $value) }}
{{- else if eq $shape "array" }}
  {{- if and (hasKey $schema "minItems") (not $value) }}{{ fail (printf "%s is empty" $path) }}{{ end }}
  {{- range $i, $item := $value }}{{ include "nodefence.validateValue" (list $types $schema.items (printf "%s[%d]" $path $i) $item) }}{{ end }}
{{- else if and (hasKey $schema "enum") (not (has $value $schema.enum)) }}
  {{- fail (printf "%s must be one of %s" $path (join ", " $schema.enum)) }}
{{- else if and (hasKey $schema "pattern") (not (regexMatch $schema.pattern (toString $value))) }}
  {{- fail (printf "%s must match %s" $path $schema.pattern) }}
{{- else if and (hasKey $schema "minimum") (lt (float64 $value) $schema.minimum) }}
  {{- fail (printf "%s must be at least %v" $path $schema.minimum) }}
{{- else if and (hasKey $schema "maximum") (gt (float64 $value) $schema.maximum) }}
  {{- fail (printf "%s must be at most %v" $path $schema.maximum) }}
{{- else if hasKey $schema "x-range" }}
  {{- $range := get $schema "x-range" }}
  {{- $seconds := include "nodefence.seconds" $value | float64 }}
  {{- if and (or $seconds (not $range.zero)) (or (lt $seconds $range.min) (gt $seconds $range.max)) }}{{ fail (printf "%s must be %s" $path $range.text) }}{{ end }}
{{- end }}
{{- end }}

{{- define "nodefence.validateMapping" -}}
{{- $types := index . 0 }}{{ $schema := index . 1 }}{{ $path := index . 2 }}{{ $value := index . 3 }}
{{- range $key, $item := $value }}
  {{- $field := dig "properties" $key (dig "additionalProperties" true $schema) $schema }}
  {{- if not $field }}{{ fail (printf "%s has the unknown field %s" $path (regexFind "^[-_a-zA-Z]*" $key)) }}{{ end }}
  {{- if kindIs "map" $field }}{{ include "nodefence.validateValue" (list $types $field (printf "%s.%s" $path $key) $item) }}{{ end }}
{{- end }}
{{- range dig "required" list $schema }}
  {{- if not (hasKey $value .) }}{{ fail (printf "%s.%s is missing" $path .) }}{{ end }}
{{- end }}
{{- $set := list }}
{{- range dig "x-exclusive" list $schema }}
  {{- if get $value . }}{{ $set = append $set . }}{{ end }}
{{- end }}
{{- if gt (len $set) 1 }}{{ fail (printf "%s must have only one of %s" $path (join ", " $set)) }}{{ end }}
{{- range dig "x-order" list $schema }}
  {{- $short := dig .short (get $schema.properties .short).default $value | include "nodefence.seconds" | float64 }}
  {{- $long := dig .long (get $schema.properties .long).default $value | include "nodefence.seconds" | float64 }}
  {{- if or (gt $short $long) (and .strict (eq $short $long)) }}{{ fail (printf "%s.%s must be %s %s (%vs)" $path .short (ternary "less than" "at most" .strict) .long $long) }}{{ end }}
{{- end }}
{{- end }}
