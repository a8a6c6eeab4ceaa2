{{/* What the nodes and the Jobs share. */}}

{{- define "metaq.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10911
  runAsGroup: 10911
  fsGroup: 10911
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "metaq.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* With these variables, a command in the container needs no connection options. */}}
{{- define "metaq.connection" -}}
- {name: NAMESRV_ADDR, value: {{ include "metaq.peers" . | quote }}}
{{- if .Values.secure.enabled }}
- {name: METAQ_USER, value: admin}
- {name: METAQ_SECRET_FILE, value: /etc/metaq/secure/admin.secret}
- {name: METAQ_TLS_CA, value: /etc/metaq/secure/ca.pem}
{{- end }}
{{- end }}

{{/* The arguments that `up` and `store restore` share. Without toJson, Helm prints a large number with an exponent. */}}
{{- define "metaq.storeArguments" -}}
- --groups={{ .Values.groups }}
{{- with .Values.bucket.url }}
- {{ print "--set=tieredStoreUrl=" . | quote }}
{{- end }}
{{- if .Values.bucket.secretName }}
- --set=tieredStoreCredentialsFile=/etc/metaq/bucket/s3.key
{{- end }}
{{- range $key, $value := .Values.settings }}
- {{ printf "--set=%s=%s" $key (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
{{- end }}
{{- end }}

{{- define "metaq.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}
