# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: First Kubernetes server
type: vm
vmid: 111
node: pve1
tags: [kubernetes]
addresses:
  services: 10.0.1.41
create: {}
