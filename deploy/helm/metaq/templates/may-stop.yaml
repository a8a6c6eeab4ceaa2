{{- /*
An update stops the last pod at once, whatever the state of the others (Kubernetes' issue 96218). It stops each further
pod only when the previous one is ready. So these Jobs let Helm go on only if the last pod may stop.
*/}}

{{- /* Takes the `root` context, the `action` of Helm, and the `secret` of the running pods, if they have one. */}}
{{- define "metaq.mayStopJob" }}
{{- $release := .root.Release.Name }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $release }}-{{ .action }}
  labels: {{- include "metaq.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: pre-{{ .action }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "metaq.jobPod" (dict "root" .root "component" "may-stop") | nindent 4 }}
      containers:
        - name: may-stop
          {{- include "metaq.container" .root | nindent 10 }}
          args: [cluster, may-stop, {{ $release }}-2.{{ $release }}, --wait=60s]
          env:
            {{- include "metaq.connection" (dict "root" .root "isSecure" .secret) | nindent 12 }}
            # An image of 0.5.0 would refuse the flag.
            - {name: METAQ_NEXT_GROUPS, value: "{{ .root.Values.groups }}"}
          resources: {{- include "metaq.commandResources" . | nindent 12 }}
          {{- with .secret }}
          volumeMounts:
            - {name: secure, mountPath: /etc/metaq/secure, readOnly: true}
      volumes:
        - name: secure
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            items: [{key: ca.pem, path: ca.pem}, {key: admin.secret, path: admin.secret}]
          {{- end }}
{{- end }}

{{- /* A rollback runs the hooks as they were rendered for its target. */}}
{{- $secret := ternary (include "metaq.secret" .) "" .Values.secure.enabled }}
{{- include "metaq.mayStopJob" (dict "root" . "action" "rollback" "secret" $secret) }}

{{- /* Without a ready pod there is nothing to protect, as after a wrong image tag in the installation. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and .Release.IsUpgrade (dig "status" "readyReplicas" 0 $running) }}
  {{- $pod := $running.spec.template.spec }}
  {{- $restarts := ne (print .Values.updateStrategy) "OnDelete" }}

  {{- range list 0 1 }}
    {{- if and $restarts (include "metaq.unreadyPod" (dict "root" $ "number" .)) }}
      {{- $repair := "If the upgrade repairs it, add --set updateStrategy=OnDelete, delete that pod, and then upgrade without this value" }}
      {{- fail (printf "the pod %s-%d is not ready, and this upgrade would stop another one first. Wait for it. %s" $.Release.Name . $repair) }}
    {{- end }}
  {{- end }}

  {{- $lowersGroups := false }}
  {{- range (first $pod.containers).args }}
    {{- if hasPrefix "--groups=" . }}{{ $lowersGroups = gt (trimPrefix "--groups=" . | int) (int $.Values.groups) }}{{ end }}
  {{- end }}
  {{- $secret := "" }}
  {{- range $pod.volumes }}
    {{- if eq .name "secure" }}{{ $secret = .secret.secretName }}{{ end }}
  {{- end }}
  {{- if or $restarts $lowersGroups }}
    {{- include "metaq.mayStopJob" (dict "root" . "action" "upgrade" "secret" $secret) }}
  {{- end }}
{{- end }}
