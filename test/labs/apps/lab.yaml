# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: apps
title: One server, and a VM with two applications
platform: proxmox
debian: 13
packages: install
management:
  network: lan
