# Each pod is a master without slaves, named after the pod. Removing a pod makes its messages unreachable.
apiVersion: v1
kind: Service
metadata:
  name: metaq-broker
spec:
  clusterIP: None
  # A broker that refuses sends is not ready, but consumers must still reach it.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: metaq
    app.kubernetes.io/component: broker
  ports:
    - {name: remoting, port: 10911}
    - {name: grpc, port: 8081}
    - {name: metrics, port: 5557}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: metaq-broker
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: metaq
      app.kubernetes.io/component: broker
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: metaq-broker
spec:
  serviceName: metaq-broker
  replicas: 2
  podManagementPolicy: Parallel
  # Clients refresh their routes every 30 s. An update gives them that long before it stops the next pod.
  minReadySeconds: 35
  selector:
    matchLabels:
      app.kubernetes.io/name: metaq
      app.kubernetes.io/component: broker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: metaq
        app.kubernetes.io/component: broker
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
              app.kubernetes.io/component: broker
      containers:
        - name: broker
          image: metaq
          args:
            - broker
            - --config=/etc/metaq/broker.conf
            - --set=brokerName=$(POD_NAME)
            - --set=brokerIP1=$(POD_NAME).metaq-broker.$(POD_NAMESPACE).svc.cluster.local
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          ports:
            - {name: remoting, containerPort: 10911}
            - {name: grpc, containerPort: 8081}
            - {name: metrics, containerPort: 5557}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            # The page cache counts as the pod's memory.
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/metaq}
            - {name: settings, mountPath: /etc/metaq, readOnly: true}
      volumes:
        - name: settings
          configMap: {name: metaq-broker}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
