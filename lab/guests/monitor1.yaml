# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: First Prometheus and Alertmanager server
type: lxc
vmid: 105
node: pve2
tags: [monitoring]
addresses:
  services: 10.0.1.33
create: {}
