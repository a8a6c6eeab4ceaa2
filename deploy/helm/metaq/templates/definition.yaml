{{- if and (or .Values.definition .Values.secure.enabled) (not .Values.restore) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-definition
  labels: {{- include "metaq.labels" . | nindent 4 }}
data:
  cluster.yaml: {{ include "metaq.definition" . | default "topics: []" | toJson }}

{{- if and .Values.definition (not (include "metaq.skipsDefinition" .)) }}
{{- $flags := list "--yes" }}
{{- if has .Values.movingKeys (list "pause" "ignore") }}
  {{- $flags = append $flags (print "--ordered=" .Values.movingKeys) }}
{{- end }}
---
{{ include "metaq.applyJob" (dict "root" . "component" "definition" "hook" "post-install,post-upgrade" "flags" $flags) }}
{{- end }}

{{- if .Values.secure.enabled }}
---
# A rollback applies no definition. It only checks that the brokers accept the Secret's secrets.
{{ include "metaq.applyJob" (dict "root" . "component" "secrets" "hook" "post-rollback" "flags" (list "--dry-run" "--ordered=ignore")) }}
{{- end }}
{{- end }}
