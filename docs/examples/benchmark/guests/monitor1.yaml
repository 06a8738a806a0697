# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: Watches everything, and tells people
type: lxc
vmid: 105
node: pve2
tags: [monitoring]
addresses:
  services: 10.0.1.33
