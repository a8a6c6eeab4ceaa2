"""A Kubernetes cluster: the real control plane, and test hosts in place of machines."""
