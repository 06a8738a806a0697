lan:
  title: LAN
  carrier: physical
  bridge: vmbr0
  subnets: [192.0.2.0/24]
  gateway: 192.0.2.1
  virtual: { web: 192.0.2.10 }
iot:
  carrier: physical
  bridge: vmbr0
  vlan: 20
  subnets: [192.168.20.0/24]
  gateway: 192.168.20.1
kube:
  carrier: physical
  bridge: vmbr0
  vlan: 30
  subnets: [192.168.30.0/24]
  gateway: 192.168.30.1
