# Three equal pods, each a NameServer, a controller and a member of each replica group. A member is known by its volume,
# so a pod may come back with another IP address.
apiVersion: v1
kind: Service
metadata:
  name: metaq
spec:
  clusterIP: None
  # No pod is ready before it has found the others by their names.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: metaq
    app.kubernetes.io/component: node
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
  name: metaq-broker-a
spec:
  selector:
    app.kubernetes.io/name: metaq
    app.kubernetes.io/component: node
  ports:
    - {name: remoting, port: 10911}
    - {name: vip-channel, port: 10909}
    - {name: grpc, port: 8081}
    - {name: nameserver, port: 9876}
    # For GROUPS=2 and 3. Each further group has two ports that are 100 higher.
    - {name: remoting-b, port: 11011}
    - {name: vip-channel-b, port: 11009}
    - {name: remoting-c, port: 11111}
    - {name: vip-channel-c, port: 11109}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: metaq
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: metaq
      app.kubernetes.io/component: node
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: metaq
spec:
  serviceName: metaq
  replicas: 3
  # The first start needs all three at once. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # A pod's previous IP address stays in DNS caches for 30 s. An update waits that long before it stops the next pod.
  minReadySeconds: 35
  selector:
    matchLabels:
      app.kubernetes.io/name: metaq
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        app.kubernetes.io/name: metaq
        app.kubernetes.io/component: node
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 105
      securityContext:
        runAsNonRoot: true
        runAsUser: 10911
        fsGroup: 10911
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Two pods on one machine would fail together. Remove this to try it on a cluster of one machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: metaq
                  app.kubernetes.io/component: node
      containers:
        - name: node
          image: metaq
          args:
            - up
            - --data=/var/lib/metaq/node
            - --broker=0.0.0.0:10911
            - --advertise=$(POD_NAME).metaq.$(POD_NAMESPACE).svc.cluster.local:10911
            - --service-address=metaq-broker-a.$(POD_NAMESPACE).svc.cluster.local:10911
            - --peers=metaq-0.metaq:9876;metaq-1.metaq:9876;metaq-2.metaq:9876
            - --groups=$(GROUPS)
          envFrom:
            - configMapRef: {name: metaq}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          ports:
            - {name: nameserver, containerPort: 9876}
            - {name: remoting, containerPort: 10911}
            - {name: grpc, containerPort: 8081}
            - {name: metrics, containerPort: 5557}
          # A pod that is deleted or evicted first waits, for a minute at most, until the others can do without it.
          lifecycle:
            preStop:
              exec:
                command: [metaq, cluster, may-stop, --wait=60s]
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
            - {name: bucket-key, mountPath: /etc/metaq/bucket, readOnly: true}
      volumes:
        - name: bucket-key
          secret: {secretName: metaq-bucket, optional: true}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
