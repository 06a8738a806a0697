# yaml-language-server: $schema=../../lab.schema.json#/$defs/node
title: Rented server 3
id: 3
memory: 32GiB
addresses:
  public:
    port: eno1
    address: [192.0.2.13/24, '2001:db8:3::13/64']
    gateway: [192.0.2.1, '2001:db8:3::1']
  cluster: 10.0.0.13
  services: 10.0.1.13
