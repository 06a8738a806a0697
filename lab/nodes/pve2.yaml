# yaml-language-server: $schema=../../lab.schema.json#/$defs/node
title: Rented server 2
id: 2
memory: 32GiB
addresses:
  public:
    port: eno1
    address: [203.0.113.12/24, '2001:db8:2::12/64']
    gateway: [203.0.113.1, '2001:db8:2::1']
  cluster: 10.0.0.12
  services: 10.0.1.12
