{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- merge dict .Values.podMonitor.labels (include "metaq.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "metaq.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      path: /metrics
      {{- if .Values.secure.enabled }}
      scheme: https
      tlsConfig:
        # Prometheus connects to a pod's IP address, which the certificate does not name.
        serverName: {{ include "metaq.service" . }}.{{ include "metaq.domain" . }}
        ca:
          secret: {name: {{ include "metaq.secret" . | quote }}, key: ca.pem}
      {{- end }}
      relabelings:
        # deploy/prometheus/alerts.yml selects this job.
        - {action: replace, targetLabel: job, replacement: metaq}
        # A pod keeps its name at a restart, but not its address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
