# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: The same people, where a copy of them is kept
type: lxc
vmid: 108
node: pve3
addresses:
  services: 10.0.1.56
