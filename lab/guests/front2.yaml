# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Standby load balancer
type: lxc
vmid: 104
node: pve3
tags: [front]
addresses:
  services: 10.0.1.32
create: {}
