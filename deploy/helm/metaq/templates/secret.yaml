{{- if and .Values.secure.enabled (not .Values.secure.secretName) }}
{{- /* An upgrade keeps what the Secret has, and adds what it lacks. */}}
{{- $present := lookup "v1" "Secret" .Release.Namespace (include "metaq.secret" .) }}
{{- $data := $present.data | default dict }}

{{- $hosts := list .Release.Name (include "metaq.service" .) }}
{{- range until 3 }}
  {{- $hosts = append $hosts (printf "%s-%d.%s" $.Release.Name . $.Release.Name) }}
{{- end }}
{{- $names := list "localhost" }}
{{- range $hosts }}
  {{- $inNamespace := print . "." $.Release.Namespace }}
  {{- $names = concat $names (list . $inNamespace (print $inNamespace ".svc") (print . "." (include "metaq.domain" $))) }}
{{- end }}
{{- $addresses := list "127.0.0.1" }}
{{- if regexMatch "^[0-9.]+$" .Values.outside.host }}
  {{- $addresses = append $addresses .Values.outside.host }}
{{- else if .Values.outside.host }}
  {{- $names = append $names .Values.outside.host }}
{{- end }}
{{- $certified := concat $names $addresses | join "\n" | b64enc }}

{{- if not (hasKey $data "ca.pem") }}
  {{- $ca := genCA (print .Release.Name " CA") 3650 }}
  {{- $_ := set $data "ca.pem" (b64enc $ca.Cert) }}
  {{- $_ := set $data "ca.key" (b64enc $ca.Key) }}
{{- end }}
{{- if ne (get $data "names") $certified }}
  {{- if not (hasKey $data "ca.key") }}
    {{- fail (printf "the Secret %s has no ca.key to issue a certificate with; to use it as it is, name it in secure.secretName" $present.metadata.name) }}
  {{- end }}
  {{- $ca := buildCustomCert (get $data "ca.pem") (get $data "ca.key") }}
  {{- $issued := genSignedCert .Release.Name $addresses $names 3650 $ca }}
  {{- $_ := set $data "cert.pem" (b64enc $issued.Cert) }}
  {{- $_ := set $data "key.pem" (b64enc $issued.Key) }}
  {{- $_ := set $data "names" $certified }}
{{- end }}

{{- $new := dict "inner.json" (dict "accessKey" "cluster" "secretKey" (randAlphaNum 40) | toJson | b64enc) }}
{{- range print "admin " (include "metaq.users" .) | splitList " " | compact }}
  {{- $_ := set $new (print . ".secret") (randAlphaNum 32 | b64enc) }}
{{- end }}
{{- $files := dict }}
{{- $secrets := dict }}
{{- range $key, $value := merge $data $new }}
  {{- if hasSuffix ".secret" $key }}
    {{- $_ := set $secrets $key (b64dec $value) }}
  {{- else }}
    {{- $_ := set $files $key $value }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "metaq.secret" . }}
  labels: {{- include "metaq.labels" . | nindent 4 }}
  annotations:
    # The volumes outlast the release too, and their users have these secrets.
    helm.sh/resource-policy: keep
data: {{- toYaml $files | nindent 2 }}
# The brokers keep a user through a rollback. Helm would then remove its key from `data`, but it removes none that came as `stringData`.
stringData: {{- toYaml $secrets | nindent 2 }}
---
# A rollback to this revision writes these secrets again. A Job first checks that the brokers still accept them.
{{- $copy := print .Release.Name "-old-secrets" }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $copy }}
  labels: {{- include "metaq.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  ca.pem: {{ get $files "ca.pem" }}
stringData:
  users.yaml: "users: []"
  {{- toYaml $secrets | nindent 2 }}
{{- $items := list (dict "key" "users.yaml" "path" "users.yaml") }}
{{- range $key, $_ := $secrets }}
  {{- $items = append $items (dict "key" $key "path" (print "users/" (trimSuffix ".secret" $key))) }}
{{- end }}
{{- $args := list "cluster" "apply" "/etc/metaq/secure/users.yaml" "--dry-run" "--secrets=/etc/metaq/secure/users" }}
{{- include "metaq.check" (dict "root" . "name" "secrets" "hook" "pre-rollback" "args" $args "secret" $copy "items" $items) }}
{{- end }}
