# Two NameServers. broker.yaml names both.
apiVersion: v1
kind: Service
metadata:
  name: metaq-nameserver
spec:
  clusterIP: None
  # Brokers find a new NameServer by its name without waiting for its readiness probe.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: metaq
    app.kubernetes.io/component: nameserver
  ports:
    - {name: remoting, port: 9876}
    - {name: metrics, port: 8082}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: metaq-nameserver
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: metaq
      app.kubernetes.io/component: nameserver
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: metaq-nameserver
spec:
  serviceName: metaq-nameserver
  replicas: 2
  podManagementPolicy: Parallel
  # Clients refresh their routes every 30 s. An update gives them that long before it stops the next pod.
  minReadySeconds: 35
  selector:
    matchLabels:
      app.kubernetes.io/name: metaq
      app.kubernetes.io/component: nameserver
  template:
    metadata:
      labels:
        app.kubernetes.io/name: metaq
        app.kubernetes.io/component: nameserver
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 10911
        fsGroup: 10911
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: metaq
              app.kubernetes.io/component: nameserver
      containers:
        - name: nameserver
          image: metaq
          args:
            - nameserver
            - --config=/etc/metaq/namesrv.conf
            - --data=/var/lib/metaq/nameserver
            # Serves /metrics and the probes, and also the console and the API.
            - --http=0.0.0.0:8082
          ports:
            - {name: remoting, containerPort: 9876}
            - {name: metrics, containerPort: 8082}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/metaq}
            - {name: settings, mountPath: /etc/metaq, readOnly: true}
      volumes:
        - name: settings
          configMap: {name: metaq-nameserver}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
