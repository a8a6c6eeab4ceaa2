{{- if and .Values.definition (not .Values.restore) }}
{{- $users := include "metaq.users" . | splitList " " | compact }}
{{- $runningGroups := 0 }}
{{- if include "metaq.serves" . }}{{ $runningGroups = (include "metaq.running" . | fromYaml).groups }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-definition
  labels: {{- include "metaq.labels" . | nindent 4 }}
data:
  cluster.yaml: {{ include "metaq.definition" . | toJson }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-definition
  labels: {{- include "metaq.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    # The Job stays for a day, with the plan and the warnings in its log.
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # An election can cut an attempt short.
  backoffLimit: 3
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "metaq.jobPod" (dict "root" . "component" "definition") | nindent 4 }}
      {{- if gt (int .Values.groups) (int $runningGroups) }}
      initContainers:
        # A replica group that has not registered yet would get no topics. Other upgrades do not wait for health, which
        # fails beside a broken pod and during a pause of keys.
        - name: wait
          args: [cluster, health, --watch, --exit-when-healthy, --timeout=10m, --expect-brokers={{ mul 3 .Values.groups }}]
          {{- include "metaq.definitionContainer" . | nindent 10 }}
      {{- end }}
      containers:
        - name: apply
          args:
            - cluster
            - apply
            - /etc/metaq/definition/cluster.yaml
            - --yes
            {{- if has .Values.movingKeys (list "pause" "ignore") }}
            - --ordered={{ .Values.movingKeys }}
            {{- end }}
            {{- if $users }}
            - --secrets=/etc/metaq/secure/users
            {{- end }}
          {{- include "metaq.definitionContainer" . | nindent 10 }}
      volumes:
        - name: definition
          configMap: {name: {{ .Release.Name }}-definition}
        {{- if .Values.secure.enabled }}
        - name: secure
          secret:
            secretName: {{ include "metaq.secret" . | quote }}
            defaultMode: 0440
            items:
              - {key: ca.pem, path: ca.pem}
              - {key: admin.secret, path: admin.secret}
              {{- range $users }}
              - {key: {{ . }}.secret, path: users/{{ . }}}
              {{- end }}
        {{- end }}
{{- end }}
