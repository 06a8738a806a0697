# Five nodes with Ceph and a firewall: by file.
lab.yaml: { name: ceph, platform: proxmox, debian: 13, management: { network: lan } }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }
  storage: { carrier: physical, subnets: [10.0.3.0/24] }
  replication: { carrier: physical, subnets: [10.0.4.0/24] }
nodes/pve1.yaml:
  id: 1
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.11 }
    replication: { port: eno3, address: 10.0.4.11 }
nodes/pve2.yaml:
  id: 2
  addresses:
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.12 }
    replication: { port: eno3, address: 10.0.4.12 }
nodes/pve3.yaml:
  id: 3
  addresses:
    lan: { port: eno1, address: 192.0.2.13, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.13 }
    replication: { port: eno3, address: 10.0.4.13 }
nodes/pve4.yaml:
  id: 4
  addresses:
    lan: { port: eno1, address: 192.0.2.14, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.14 }
    replication: { port: eno3, address: 10.0.4.14 }
nodes/pve5.yaml:
  id: 5
  addresses:
    lan: { port: eno1, address: 192.0.2.15, gateway: 192.0.2.1 }
    storage: { port: eno2, address: 10.0.3.15 }
    replication: { port: eno3, address: 10.0.4.15 }
guests/kube1.yaml:
  { type: vm, vmid: 101, node: pve1, addresses: { lan: { address: 192.0.2.101, gateway: 192.0.2.11 } } }
services/interfaces.yaml: { hosts: [nodes] }
services/corosync.yaml: { cluster: ceph, links: [lan] }
services/proxmox.yaml: { version: 9 }
services/firewall.yaml:
  hosts: [nodes]
  forwards: { web: { hosts: [pve1], tcp: [8443], guest: kube1, keepClientAddress: true } }
services/ceph.yaml:
  network: storage
  clusterNetwork: replication
  monitors: [pve1, pve2, pve3]
  osds: [nodes]
  managers: [pve1, pve2]
  metadataServers: [pve4, pve5]
  size: 4
  minSize: 3
  clients: [kube1]
  acceptedChecks: [POOL_NO_REDUNDANCY]
