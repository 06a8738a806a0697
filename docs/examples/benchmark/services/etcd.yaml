# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/etcd
# The datastore for Kubernetes.
cluster: kubernetes
network: services
hosts: [kubernetes]
clients: members
