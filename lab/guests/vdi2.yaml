# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Ben's desktop
type: vm
vmid: 122
node: pve3
tags: [desktops]
addresses:
  services: 10.0.1.22
create: {}
