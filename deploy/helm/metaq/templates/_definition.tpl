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
      {{- fail (print "definition: a user needs a `name` of letters, digits, `-`, `_` and `.`, for its key in the Secret: " (toJson .)) }}
    {{- end }}
    {{- $names = append $names .name }}
  {{- end }}
{{- end }}
{{- uniq $names | join " " }}
{{- end }}

{{/* What the two containers of its Job share. */}}
{{- define "metaq.definitionContainer" -}}
{{ include "metaq.container" . }}
env: {{- include "metaq.connection" . | nindent 2 }}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 512Mi}
volumeMounts:
  - {name: definition, mountPath: /etc/metaq/definition, readOnly: true}
  {{- if .Values.secure.enabled }}
  - {name: secure, mountPath: /etc/metaq/secure, readOnly: true}
  {{- end }}
{{- end }}
