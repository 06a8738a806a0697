# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Primary LDAP server
type: lxc
vmid: 107
node: pve2
addresses:
  services: 10.0.1.55
create: {}
