{{/* Labels, host names and ports. */}}

{{- define "metaq.labels" -}}
app.kubernetes.io/name: {{ .Release.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "metaq.selector" -}}
app.kubernetes.io/name: {{ .Release.Name | quote }}
app.kubernetes.io/component: node
{{- end }}

{{- define "metaq.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "metaq.service" -}}
{{ .Release.Name }}-broker-a
{{- end }}

{{- define "metaq.secret" -}}
{{ .Values.secure.secretName | default (printf "%s-secure" .Release.Name) }}
{{- end }}

{{/* The controllers keep these names on their volumes. */}}
{{- define "metaq.peers" -}}
{{- range until 3 }}{{ if . }};{{ end }}{{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}:9876{{ end }}
{{- end }}

{{/* The ports of all replica groups in a Service. Takes `groups`, and the `first` group's port. */}}
{{- define "metaq.brokerPorts" -}}
{{- range $group := until (int .groups) }}
{{- $letter := substr $group (int (add1 $group)) "abcdefghijklmnopqrstuvwxyz" }}
{{- $suffix := eq $group 0 | ternary "" (print "-" $letter) }}
{{- $step := mul 100 $group }}
- {name: remoting{{ $suffix }}, port: {{ add $.first $step }}, targetPort: {{ add 10911 $step }}}
- {name: vip-channel{{ $suffix }}, port: {{ add $.first $step -2 }}, targetPort: {{ add 10909 $step }}}
{{- end }}
{{- end }}

{{/* `outside.ports` with its defaults. */}}
{{- define "metaq.outsidePorts" -}}
{{- $ports := .Values.outside.ports }}
{{- $onNodes := eq .Values.outside.type "NodePort" -}}
nameserver: {{ $ports.nameserver | default (ternary 30876 9876 $onNodes) }}
grpc: {{ $ports.grpc | default (ternary 30081 8081 $onNodes) }}
broker: {{ $ports.broker | default (ternary 30911 10911 $onNodes) }}
{{- end }}

{{/* The NameServer's port 9877 gives routes with the outside address. */}}
{{- define "metaq.outsideServicePorts" -}}
{{- $ports := include "metaq.outsidePorts" . | fromYaml -}}
- {name: nameserver, port: {{ $ports.nameserver }}, targetPort: 9877}
- {name: grpc, port: {{ $ports.grpc }}, targetPort: 8081}
{{- include "metaq.brokerPorts" (dict "groups" .Values.groups "first" $ports.broker) }}
{{- end }}
