# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Second Kubernetes server
type: vm
vmid: 112
node: pve2
tags: [kubernetes]
addresses:
  services: 10.0.1.42
create: {}
