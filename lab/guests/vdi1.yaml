# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Anna's desktop
type: vm
vmid: 121
node: pve1
tags: [desktops]
addresses:
  services: 10.0.1.21
create: {}
