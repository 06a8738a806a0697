# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: example
title: My laboratory, three rented Proxmox VE servers that work as one
domain: example.lab
platform: proxmox
debian: 13
packages: install
management:
  user: root
  port: 22
  network: public
format: 1
# The fixed input of "quorate bench" and of tests. It is not meant for real servers: copy lab/ instead.
