{{- /*
An update stops the last pod at once, whatever the state of the others (Kubernetes' issue 96218). It stops each further
pod only when the previous one is ready. So these Jobs let Helm go on only if the last pod may stop.
Kubernetes 1.37 stops all old pods at once that have been ready for less than `minReadySeconds`, so they outwait that time.
That comes with the feature gate MaxUnavailableStatefulSet. In 1.35.0 to 1.35.3 the gate stops no pod while any is unavailable (issue 137409).
*/}}

{{- $mayStop := list "cluster" "may-stop" (printf "%s-2.%s" .Release.Name .Release.Name) "--wait=60s" }}

{{- /* A rollback runs the hooks as they were rendered for its target. The revision of a restore has one pod: its Job fails, with the reason as the host's name. */}}
{{- $args := ternary (list "cluster" "may-stop" "(refused: a rollback to the restore would stop two pods)") $mayStop .Values.restore }}
{{- $secret := ternary (include "metaq.secret" .) "" (.Values.secure.enabled | default false) }}
{{- include "metaq.check" (dict "root" . "name" "rollback" "hook" "pre-rollback" "args" $args "steady" true "secret" $secret) }}

{{- /* Without a ready pod there is nothing to protect, as after a wrong image tag in the installation. */}}
{{- if include "metaq.serves" . }}
  {{- $running := include "metaq.running" . | fromYaml }}
  {{- $restarts := ne (print .Values.updateStrategy) "OnDelete" }}
  {{- range list 0 1 }}
    {{- if and $restarts (not (include "metaq.isReady" (dict "root" $ "number" .))) }}
      {{- $repair := "If the upgrade repairs it, add --set updateStrategy=OnDelete, delete that pod, and then upgrade without this value" }}
      {{- fail (printf "the pod %s-%d is not ready, and this upgrade would stop another one first. Wait for it. %s" $.Release.Name . $repair) }}
    {{- end }}
  {{- end }}

  {{- $steady := and $restarts (include "metaq.hasYoungPod" .) }}

  {{- if or $restarts (lt (int .Values.groups) (int $running.groups)) }}
    {{- include "metaq.check" (dict "root" . "name" "upgrade" "hook" "pre-upgrade" "steady" $steady "args" $mayStop "secret" $running.secret) }}
  {{- end }}
{{- end }}
