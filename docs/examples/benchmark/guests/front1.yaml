# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: Brings what comes in to who answers it
type: lxc
vmid: 103
node: pve1
tags: [front]
addresses:
  services: 10.0.1.31
