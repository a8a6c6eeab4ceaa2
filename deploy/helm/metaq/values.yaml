# deploy/kubernetes.md has examples. Helm refuses an unknown or bad value, but only the nodes check `settings`, as they start.

# A release's chart names its image here. For the chart of a clone, push the image to your registry, and name it.
image:
  repository: metaq
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The number of replica groups, 26 at most. Each pod has a member of each. With 3, each pod has a master.
groups: 1

# Keys of broker.conf and namesrv.conf. A change restarts the pods, one at a time.
settings: {}

# Each pod's volume. Kubernetes refuses a change after the installation.
storage:
  size: 100Gi
  # Empty: the cluster's default.
  className: ""

# Of each pod, and of the restore Job. The page cache counts as the pod's memory.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}
# Of the other Jobs. Empty: requests of 50m and 64Mi, and a limit of 512Mi.
jobResources: {}

secure:
  # It has no default. true: require TLS and users. false: every pod of the cluster may read, send and delete.
  # enabled: true
  # Your Secret with ca.pem, cert.pem, key.pem, inner.json, admin.secret, and USER.secret for each user of `definition`.
  # Empty: the chart makes the Secret RELEASE-secure. Its certificate is valid for ten years, and is issued again when the names change.
  secretName: ""

# A Service for clients outside the cluster.
outside:
  # The name or IPv4 address at which they reach it. Empty: no such Service.
  # If you learn the load balancer's address only after the installation, point the name at it then, or upgrade with that address.
  # The Service may hide clients' addresses, so rights that name addresses need `settings.proxyProtocolAddresses`.
  host: ""
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # `nameserver`, `grpc` and `broker`. The defaults are 9876, 8081 and 10911, or with NodePort 30876, 30081 and 30911.
  # Each further replica group's port is 100 higher, and each VIP channel's is 2 lower.
  ports: {}
  annotations: {}

# Object storage, for long retention and backups.
bucket:
  # Such as https://s3.example.com/bucket/prefix.
  url: ""
  # A Secret with the bucket's key in `s3.key`. It is mounted at /etc/metaq/bucket.
  # For a role, set `serviceAccountName` and `settings` instead.
  secretName: ""

# Only for `helm install`: restore the newest backup from the bucket, take the bucket over, and start only the first pod.
restore: false
# Restore although the bucket has backups of more replica groups than `groups`, such as retired ones.
restoreSkipsOtherGroups: false

# Topics, consumer groups and users, which a Job applies after each installation and upgrade. It deletes nothing.
# Write them here as in the file of `metaq cluster apply`, or use `--set-file definition=FILE`.
# Quote a name such as `NO` or `007`. A user's name has only letters, digits, `_`, `-` and `.`, and begins with none of the last two.
definition:
# What the Job does if the keys of an ordered topic would move to other queues: `refuse`, `pause` or `ignore`.
movingKeys: refuse

# `RollingUpdate` restarts the pods, one at a time. With `OnDelete`, a pod changes only when you delete it.
updateStrategy: RollingUpdate

# Needs the Prometheus Operator. It sets the job name `metaq`, which the alerts select.
podMonitor:
  enabled: false
  # With `secure.enabled`: the user that Prometheus logs in as. List it in `definition`, with `Get` on `Cluster:*`.
  user: ""
  # Those by which your Prometheus selects PodMonitors.
  labels: {}

# Whether each pod has a machine and a zone of its own: `required` or `preferred`. Required zones need Kubernetes 1.30.
spread:
  machines: required
  zones: preferred

# Of the pods and the Jobs.
nodeSelector: {}
tolerations: []
# An existing account, such as one with a role for the bucket.
serviceAccountName: ""
nodeAffinity: {}
priorityClassName: ""
podLabels: {}
# Their keys replace the chart's, which meet the policy `restricted` with the user and group 10911.
podSecurityContext: {}
containerSecurityContext: {}
# Leave the ids of the user and the group to the cluster, as OpenShift's default policy demands.
clusterAssignsUser: false

# Of the pods, and of the Jobs' pods. A Job does not end while an injected sidecar runs.
podAnnotations: {}
jobAnnotations: {}

# Of the pods and the restore Job, as in a pod's manifest. Use them for filter modules, or a bucket's private CA.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# Only of the pods.
initContainers: []
extraContainers: []

clusterDomain: cluster.local
