# Gives each pod its name.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "metaq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # No pod is ready before it has found the others by their names.
  publishNotReadyAddresses: true
  selector: {{- include "metaq.selector" . | nindent 4 }}
  ports:
    - {name: nameserver, port: 9876}
    - {name: remoting, port: 10911}
    - {name: grpc, port: 8081}
    - {name: metrics, port: 5557}
---
# The service address of all replica groups, which clients' routes give. It leads to any ready pod: a slave relays
# to the master.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "metaq.service" . }}
  labels: {{- include "metaq.labels" . | nindent 4 }}
spec:
  selector: {{- include "metaq.selector" . | nindent 4 }}
  ports:
    - {name: nameserver, port: 9876}
    - {name: grpc, port: 8081}
    {{- include "metaq.brokerPorts" (dict "groups" .Values.groups "first" 10911) | trim | nindent 4 }}
{{- if .Values.outside.host }}
---
# The same for clients outside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-outside
  labels: {{- include "metaq.labels" . | nindent 4 }}
  {{- with .Values.outside.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.outside.type }}
  selector: {{- include "metaq.selector" . | nindent 4 }}
  ports:
    {{- range include "metaq.outsideServicePorts" . | fromYamlArray }}
    - name: {{ .name }}
      port: {{ .port }}
      targetPort: {{ .targetPort }}
      {{- if eq $.Values.outside.type "NodePort" }}
      nodePort: {{ .port }}
      {{- end }}
    {{- end }}
{{- end }}
