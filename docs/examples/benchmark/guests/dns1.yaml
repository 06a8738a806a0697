# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: Names and leases for everything in example.lab
type: lxc
vmid: 101
node: pve1
addresses:
  services: 10.0.1.53
