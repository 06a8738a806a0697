# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: Who the people are
type: lxc
vmid: 107
node: pve2
addresses:
  services: 10.0.1.55
