lan:
  title: Management and corosync
  carrier: physical
  subnets: [192.0.2.0/24]
  bridge: vmbr0

storage:
  title: Ceph's public network
  carrier: physical
  subnets: [10.9.0.0/24]

replication:
  title: Ceph's cluster network. It is a VPN, so that a change can remove its interface for a moment
  carrier: tinc
  subnets: [10.10.0.0/24]
  mtu: 1400
