{{/*
A Job that runs one command before Helm changes anything. Takes:
  root    the context
  name    the end of the Job's name
  hook    when it runs
  args    the command's words
  steady  whether `may-stop` has to outwait the pods' `minReadySeconds`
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
      containers:
        - name: check
          {{- include "metaq.container" .root | nindent 10 }}
          args: {{ toJson .args }}
          env:
            {{- include "metaq.connection" (dict "root" .root "isSecure" .secret) | nindent 12 }}
            # An older image would refuse these as flags.
            - {name: METAQ_NEXT_GROUPS, value: "{{ .root.Values.groups }}"}
            - {name: METAQ_APPLY_STRICT, value: "true"}
            {{- if .steady }}
            - {name: METAQ_MAY_STOP_STEADY, value: 40s}
            {{- end }}
          resources: {{- include "metaq.jobResources" .root | nindent 12 }}
          {{- if .secret }}
          volumeMounts:
            - {name: secure, mountPath: /etc/metaq/secure, readOnly: true}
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
