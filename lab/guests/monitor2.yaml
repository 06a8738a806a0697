# yaml-language-server: $schema=../../lab.schema.json#/$defs/guest
title: Second Prometheus and Alertmanager server
type: lxc
vmid: 106
node: pve3
tags: [monitoring]
addresses:
  services: 10.0.1.34
create: {}
