# Restores the newest backup into the volume of metaq-0. ../README.md has the steps; kustomization.yaml leaves this file out.
apiVersion: batch/v1
kind: Job
metadata:
  name: metaq-restore
spec:
  template:
    spec:
      # An interrupted restore goes on where it stopped.
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10911
        fsGroup: 10911
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: registry.example.com/metaq:0.5.0
          args: [store, restore, /var/lib/metaq/node, --take-over]
          envFrom:
            - configMapRef: {name: metaq-restore}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/metaq}
            - {name: bucket-key, mountPath: /etc/metaq/bucket, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-metaq-0}
        - name: bucket-key
          secret: {secretName: metaq-bucket, optional: true}
---
# The claim that the StatefulSet would make.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-metaq-0
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 100Gi}
