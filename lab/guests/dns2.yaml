# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Second DNS and DHCP server
type: lxc
vmid: 102
node: pve2
addresses:
  services: 10.0.1.54
create: {}
