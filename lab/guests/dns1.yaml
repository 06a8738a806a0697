# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: First DNS and DHCP server
type: lxc
vmid: 101
node: pve1
addresses:
  services: 10.0.1.53
create: {}
