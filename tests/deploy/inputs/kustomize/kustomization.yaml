# What deploy/kubernetes-failover was. Installations made from it have to be able to move to the chart.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - nodes.yaml

configMapGenerator:
  - name: metaq
    envs: [settings.env]
