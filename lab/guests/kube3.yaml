# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Third Kubernetes server
type: vm
vmid: 113
node: pve3
tags: [kubernetes]
addresses:
  services: 10.0.1.43
create: {}
