{{/* What the nodes and the Jobs share. After `--reuse-values`, the values that the earlier chart lacked are missing, so none may be required. */}}

{{/* Takes a list of two maps, and gives the first with the keys of the second. `merge` would not let `false` or 0 win. */}}
{{- define "metaq.overridden" -}}
{{- $all := first . }}
{{- range $key, $value := last . }}{{ $_ := set $all $key $value }}{{ end }}
{{- toYaml $all }}
{{- end }}

{{/* A pod's metadata. Takes the `root` context, the `component` and the `annotations`. */}}
{{- define "metaq.podMetadata" -}}
labels:
  app.kubernetes.io/name: {{ .root.Release.Name | quote }}
  app.kubernetes.io/component: {{ .component }}
  {{- with .root.Values.podLabels }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with .annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "metaq.pod" -}}
{{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not .Values.clusterAssignsUser }}
  {{- $security = merge $security (dict "runAsUser" 10911 "runAsGroup" 10911 "fsGroup" 10911) }}
{{- end -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- include "metaq.overridden" (list $security .Values.podSecurityContext) | nindent 2 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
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

{{/* The `template` of a Job, without its containers and volumes. Takes the `root` context and the `component`. */}}
{{- define "metaq.jobPod" -}}
metadata: {{- include "metaq.podMetadata" (set . "annotations" .root.Values.jobAnnotations) | nindent 2 }}
spec:
  {{- include "metaq.pod" .root | nindent 2 }}
  restartPolicy: Never
  {{- with .root.Values.nodeAffinity }}
  affinity:
    nodeAffinity: {{- toYaml . | nindent 6 }}
  {{- end }}
{{- end }}

{{- define "metaq.container" -}}
{{- $security := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- include "metaq.overridden" (list $security .Values.containerSecurityContext) | nindent 2 }}
{{- end }}

{{- define "metaq.jobResources" -}}
{{- with .Values.jobResources }}{{ toYaml . }}{{ else -}}
requests: {cpu: 50m, memory: 64Mi}
limits: {memory: 512Mi}
{{- end }}
{{- end }}

{{/* With these variables, a command in the container needs no connection options. Takes the `root` context and `isSecure`. */}}
{{- define "metaq.connection" -}}
- {name: NAMESRV_ADDR, value: {{ include "metaq.peers" .root | quote }}}
{{- if .isSecure }}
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
