# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: LDAP replica
type: lxc
vmid: 108
node: pve3
addresses:
  services: 10.0.1.56
create: {}
