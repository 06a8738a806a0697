# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: The same names and leases again, for when dns1 is away
type: lxc
vmid: 102
node: pve2
addresses:
  services: 10.0.1.54
