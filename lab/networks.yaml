# yaml-language-server: $schema=../lab.schema.json#/$defs/networks
public:
  title: The internet, with each server in its own subnet
  carrier: physical
  bridge: vmbr0

cluster:
  title: VPN for corosync
  carrier: tinc
  subnets: [10.0.0.0/24]
  mtu: 1400

services:
  title: VPN for the guests
  carrier: tinc
  subnets: [10.0.1.0/24]
  bridge: vmbr1
  mtu: 1400
  router: 10.0.1.1
  virtual:
    ingress: 10.0.1.2
