# What the test's cluster has before an installation.
apiVersion: v1
kind: Namespace
metadata:
  name: queues
  labels:
    pod-security.kubernetes.io/enforce: restricted
    # Only this mode also looks at the templates of StatefulSets and Jobs.
    pod-security.kubernetes.io/warn: restricted
---
# Makes the kind known, without the Prometheus Operator's schema.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: podmonitors.monitoring.coreos.com
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: PodMonitor, plural: podmonitors}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
# Its address leads to kubernetes/logs.py.
apiVersion: v1
kind: Node
metadata:
  name: machine
status:
  addresses: [{type: InternalIP, address: 127.0.0.1}]
  daemonEndpoints: {kubeletEndpoint: {Port: 10250}}
