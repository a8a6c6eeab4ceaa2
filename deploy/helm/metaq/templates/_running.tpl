{{/* What the API server says of the release before this upgrade. With `helm template`, nothing runs. */}}

{{/* Not empty if any pod is ready. */}}
{{- define "metaq.serves" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and .Release.IsUpgrade (dig "status" "readyReplicas" 0 $set) }}yes{{ end }}
{{- end }}

{{/* Not empty if the pod of this `number` is ready. Also takes the `root` context. */}}
{{- define "metaq.isReady" -}}
{{- $pod := lookup "v1" "Pod" .root.Release.Namespace (printf "%s-%d" .root.Release.Name .number) }}
{{- range dig "status" "conditions" list $pod }}
  {{- if and (eq .type "Ready") (eq .status "True") }}yes{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if a pod is ready, but not yet for `minReadySeconds`. Kubernetes 1.34 may notice the end of that time 35 s late. */}}
{{- define "metaq.hasYoungPod" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $ready := 0 }}
{{- range until 3 }}
  {{- if include "metaq.isReady" (dict "root" $ "number" .) }}{{ $ready = add1 $ready }}{{ end }}
{{- end }}
{{- if gt $ready (dig "status" "availableReplicas" 0 $set | int) }}yes{{ end }}
{{- end }}

{{/* The `groups` and the `secret` of the first pod, as YAML. It changes last, so a failed upgrade has not reached it. */}}
{{- define "metaq.running" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $pod := lookup "v1" "Pod" .Release.Namespace (print .Release.Name "-0") }}
{{- $spec := $pod.spec | default $set.spec.template.spec }}
{{- range $spec.containers }}
  {{- range eq .name "node" | ternary .args list }}
    {{- if hasPrefix "--groups=" . }}
groups: {{ trimPrefix "--groups=" . }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $spec.volumes }}
  {{- if eq .name "secure" }}
secret: {{ quote .secret.secretName }}
  {{- end }}
{{- end }}
{{- end }}
