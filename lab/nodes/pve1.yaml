# yaml-language-server: $schema=../../lab.schema.json#/$defs/node
title: Rented server 1
id: 1
memory: 32GiB
addresses:
  public:
    port: eno1
    address: [198.51.100.11/24, '2001:db8:1::11/64']
    gateway: [198.51.100.1, '2001:db8:1::1']
  cluster: 10.0.0.11
  services: 10.0.1.11
