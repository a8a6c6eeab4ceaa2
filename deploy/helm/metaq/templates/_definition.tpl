{{/* The value `definition` as the text of a file. */}}
{{- define "metaq.definition" -}}
{{- with .Values.definition }}{{ kindIs "string" . | ternary . (toYaml .) }}{{ end }}
{{- end }}

{{/* The names of its users, separated by spaces. `metaq cluster apply` checks the rest of it. */}}
{{- define "metaq.users" -}}
{{- $names := list }}
{{- range regexSplit "(?m)^---" (include "metaq.definition" .) -1 }}
  {{- $document := fromYaml . }}
  {{- with $document.Error }}
    {{- fail (print "definition: expected YAML with topics, groups or users; --set-file reads a file: " .) }}
  {{- end }}
  {{- if not (kindIs "slice" ($document.users | default list)) }}
    {{- fail "definition: `users` has to be a list" }}
  {{- end }}
  {{- range $document.users }}
    {{- if not (and (kindIs "map" .) (kindIs "string" .name) (regexMatch "^\\w[-.\\w]*$" .name)) }}
      {{- fail (print "definition: a user needs a `name` of letters, digits and `_`, then also `-` and `.`, for its key in the Secret: " (toJson .)) }}
    {{- end }}
    {{- $names = append $names .name }}
  {{- end }}
{{- end }}
{{- uniq $names | join " " }}
{{- end }}

{{/* Refuses names that Helm has read as numbers or switches, such as `007` and `NO`. It does not parse a file's text. */}}
{{- define "metaq.checkNames" -}}
{{- $definition := kindIs "map" .Values.definition | ternary .Values.definition dict }}
{{- range $kind := list "topics" "groups" "users" }}
  {{- $entries := get $definition $kind }}
  {{- range $entry := kindIs "slice" $entries | ternary $entries list }}
    {{- range $key := list "name" "brokers" "forbiddenTopics" }}
      {{- if and (kindIs "map" $entry) (hasKey $entry $key) }}
        {{- $value := get $entry $key }}
        {{- range kindIs "slice" $value | ternary $value (list $value) }}
          {{- if not (or (kindIs "string" .) (kindIs "invalid" .)) }}
            {{- fail (printf "definition.%s: Helm has read a `%s` as %s; put it in quotes" $kind $key (toJson .)) }}
          {{- end }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* What the two containers of its Job share. */}}
{{- define "metaq.definitionContainer" -}}
{{ include "metaq.container" . }}
env:
  {{- include "metaq.connection" (dict "root" . "isSecure" .Values.secure.enabled) | nindent 2 }}
  - {name: METAQ_APPLY_STRICT, value: "true"}
resources: {{- include "metaq.jobResources" . | nindent 2 }}
volumeMounts:
  - {name: definition, mountPath: /etc/metaq/definition, readOnly: true}
  {{- if .Values.secure.enabled }}
  - {name: secure, mountPath: /etc/metaq/secure, readOnly: true}
  {{- end }}
{{- end }}
