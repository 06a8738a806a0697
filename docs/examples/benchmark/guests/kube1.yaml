# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: Kubernetes, first server
type: vm
vmid: 111
node: pve1
tags: [kubernetes]
addresses:
  services: 10.0.1.41
create: {}
