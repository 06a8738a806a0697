# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Active load balancer
type: lxc
vmid: 103
node: pve1
tags: [front]
addresses:
  services: 10.0.1.31
create: {}
