# Values for trying the chart on one machine with two CPUs and 4 GiB of memory.
spread: {machines: preferred}
storage: {size: 4Gi}
resources:
  requests: {cpu: 200m, memory: 512Mi}
  limits: {memory: 512Mi}
