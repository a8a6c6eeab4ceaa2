# Three equal pods, each a NameServer, a controller and a member of each replica group. A member is known by its volume,
# so a pod may come back with another IP address.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "metaq.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name | quote }}
  # A restored pod starts first, or the two empty ones could form the replica groups.
  replicas: {{ ternary 1 3 .Values.restore }}
  # No pod becomes ready alone. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # A pod's previous IP address stays in DNS caches for 30 s. An update waits that long before it stops the next pod.
  # may-stop.yaml has the same time. Some releases before 1.34 ignore it for `Parallel` (Kubernetes' issue 119234).
  minReadySeconds: 35
  {{- if eq (print .Values.updateStrategy) "OnDelete" }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  # Both values are the defaults. A server-side apply removes them, as `OnDelete` needs, only if the chart has set them.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0, maxUnavailable: 1}}
  {{- end }}
  selector:
    matchLabels: {{- include "metaq.selector" . | nindent 6 }}
  template:
    metadata: {{- include "metaq.podMetadata" (dict "root" . "component" "node" "annotations" .Values.podAnnotations) | nindent 6 }}
    spec:
      {{- include "metaq.pod" . | nindent 6 }}
      # 60 s for the preStop hook, and 45 s for the stop.
      terminationGracePeriodSeconds: 105
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- if eq .Values.spread.machines "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "metaq.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "metaq.selector" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          {{- if eq .Values.spread.zones "required" }}
          whenUnsatisfiable: DoNotSchedule
          minDomains: 3
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
          labelSelector:
            matchLabels: {{- include "metaq.selector" . | nindent 14 }}
      {{- with .Values.initContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: node
          {{- include "metaq.container" . | nindent 10 }}
          args:
            - up
            - --data=/var/lib/metaq/node
            - --broker=0.0.0.0:10911
            - --advertise=$(POD_NAME).{{ .Release.Name }}.{{ include "metaq.domain" . }}:10911
            - --service-address={{ include "metaq.service" . }}.{{ include "metaq.domain" . }}:10911
            {{- with .Values.outside.host }}
            - --outside-address={{ . }}:{{ (include "metaq.outsidePorts" $ | fromYaml).broker }}
            {{- end }}
            - --peers={{ include "metaq.peers" . }}
            {{- if .Values.secure.enabled }}
            - --secure-dir=/etc/metaq/secure
            {{- else }}
            - --set=authenticationEnabled=false
            {{- end }}
            - --set=metricsExporterType=PROM
            - --set=metricsPromExporterHost=0.0.0.0
            {{- include "metaq.storeArguments" . | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "metaq.connection" (dict "root" . "isSecure" .Values.secure.enabled) | nindent 12 }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: nameserver, containerPort: 9876}
            - {name: remoting, containerPort: 10911}
            - {name: grpc, containerPort: 8081}
            - {name: metrics, containerPort: 5557}
          # A pod that is deleted or evicted first waits until the others can do without it.
          lifecycle:
            preStop:
              exec:
                command: [metaq, cluster, may-stop, --wait=60s]
          # This port serves the probes over plain HTTP, also if TLS is enforced.
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready means that this pod votes and is in the in-sync set, so the next one may stop. The probe has to fail for
          # longer than an election takes before the pod leaves the service address.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 4
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/metaq}
            {{- if .Values.secure.enabled }}
            - {name: secure, mountPath: /etc/metaq/secure, readOnly: true}
            {{- end }}
            {{- if .Values.bucket.secretName }}
            - {name: bucket, mountPath: /etc/metaq/bucket, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with .Values.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- if or .Values.secure.enabled .Values.bucket.secretName .Values.extraVolumes }}
      volumes:
        {{- if .Values.secure.enabled }}
        - name: secure
          secret:
            secretName: {{ include "metaq.secret" . | quote }}
            defaultMode: 0440
            items:
              {{- range list "ca.pem" "cert.pem" "key.pem" "inner.json" "admin.secret" }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        {{- end }}
        {{- with .Values.bucket.secretName }}
        - name: bucket
          secret: {secretName: {{ quote . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "metaq.claim" . | nindent 8 }}
