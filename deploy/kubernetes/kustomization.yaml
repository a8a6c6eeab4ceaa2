apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - nameserver.yaml
  - broker.yaml

# Build the image from ../Containerfile, push it, and name it here.
images:
  - name: metaq
    newName: registry.example.com/metaq
    newTag: 0.8.0

# A change of either file restarts the pods that read it, one at a time.
configMapGenerator:
  - name: metaq-nameserver
    files: [namesrv.conf]
  - name: metaq-broker
    files: [broker.conf]
