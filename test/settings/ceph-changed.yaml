# The same with another value for each setting.
services/ceph.yaml:
  network: replication
  clusterNetwork: storage
  monitors: [nodes]
  osds: [pve1, pve2, pve3, pve4]
  managers: [pve2, pve3]
  metadataServers: [pve3, pve4]
  size: 5
  minSize: 2
  clients: [198.51.100.0/24]
  acceptedChecks: [MON_DISK_LOW]
services/firewall.yaml: { forwards: { web: { keepClientAddress: false } } }
