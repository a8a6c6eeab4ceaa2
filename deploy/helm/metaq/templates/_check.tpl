{{/*
A Job that runs one command before Helm changes anything. Takes:
  root    the context
  name    the end of the Job's name
  hook    when it runs
  args    the command's words
  first   the words of a command that has to succeed before it, if any
  secret  the Secret with which it connects, if the cluster is secure
  items   further files of that Secret, if any
*/}}
{{- define "metaq.check" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .root.Release.Name }}-{{ .name }}
  labels: {{- include "metaq.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "metaq.jobPod" (dict "root" .root "component" "check") | nindent 4 }}
      {{- if .first }}
      initContainers:
        - name: wait
          args: {{ toJson .first }}
          {{- include "metaq.checkContainer" . | nindent 10 }}
      {{- end }}
      containers:
        - name: check
          args: {{ toJson .args }}
          {{- include "metaq.checkContainer" . | nindent 10 }}
      {{- if .secret }}
      volumes:
        - name: secure
          secret:
            secretName: {{ quote .secret }}
            defaultMode: 0440
            items:
              - {key: ca.pem, path: ca.pem}
              - {key: admin.secret, path: admin.secret}
              {{- with .items }}{{ toYaml . | nindent 14 }}{{ end }}
      {{- end }}
{{- end }}

{{/* A container of that Job, without its name and arguments. */}}
{{- define "metaq.checkContainer" -}}
{{ include "metaq.container" .root }}
env:
  {{- include "metaq.connection" (dict "root" .root "isSecure" .secret) | nindent 2 }}
  # An image of 0.5.0 would refuse the flags of these two.
  - {name: METAQ_NEXT_GROUPS, value: "{{ .root.Values.groups }}"}
  - {name: METAQ_APPLY_STRICT, value: "true"}
resources: {{- include "metaq.jobResources" .root | nindent 2 }}
{{- if .secret }}
volumeMounts:
  - {name: secure, mountPath: /etc/metaq/secure, readOnly: true}
{{- end }}
{{- end }}
