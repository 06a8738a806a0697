# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: powered
title: One node that shuts its guests down in order
platform: proxmox
debian: 13
management: { network: lan }
