{{- if .Values.restore }}
{{- $claim := printf "data-%s-0" .Release.Name }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
# The claim that the StatefulSet would make.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  labels: {{- include "metaq.selector" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
    # The default policy would first delete an existing claim.
    helm.sh/hook-delete-policy: hook-failed
spec: {{- include "metaq.claim" . | nindent 2 }}
---
{{- end }}
# Restores all replica groups into the first pod's volume. Helm starts no node unless it succeeds.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-restore
  labels: {{- include "metaq.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # Each attempt goes on where the last one stopped.
  backoffLimit: 3
  template:
    {{- include "metaq.jobPod" (dict "root" . "component" "restore") | nindent 4 }}
      containers:
        - name: restore
          {{- include "metaq.container" . | nindent 10 }}
          args:
            - store
            - restore
            - /var/lib/metaq/node
            - --take-over
            {{- if .Values.restoreSkipsOtherGroups }}
            - --skip-other-groups
            {{- end }}
            {{- include "metaq.storeArguments" . | nindent 12 }}
          {{- with .Values.extraEnv }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/metaq}
            {{- if .Values.bucket.secretName }}
            - {name: bucket, mountPath: /etc/metaq/bucket, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: {{ $claim }}}
        {{- with .Values.bucket.secretName }}
        - name: bucket
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
