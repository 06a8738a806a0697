# yaml-language-server: $schema=../../../lab.schema.json#/$defs/networks
public:
  title: The internet; every server stands in a network of its own
  carrier: physical
  bridge: vmbr0

cluster:
  title: Corosync between the nodes, and nothing else
  carrier: tinc
  subnets: [10.0.0.0/24]
  mtu: 1400

services:
  title: Guests, and what they use
  carrier: tinc
  subnets: [10.0.1.0/24]
  bridge: vmbr1
  mtu: 1400
  router: 10.0.1.1
  virtual:
    ingress: 10.0.1.2
