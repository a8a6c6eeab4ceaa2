apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - nodes.yaml

# Build the image from ../Containerfile, push it, and name it here.
images:
  - name: metaq
    newName: registry.example.com/metaq
    newTag: 0.5.0

# A change of the file restarts the pods, one at a time.
configMapGenerator:
  - name: metaq
    envs: [settings.env]
