# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
title: A desktop to work at from afar
type: vm
vmid: 121
node: pve2
os: ubuntu
work: desktop
tags: [desktops]
addresses:
  services: 10.0.1.21
memory: 8GiB
create:
  # A placeholder: use a dated Ubuntu cloud image and its published checksum.
  image:
    url: https://images.example.com/noble-20261201.img
    sha256: '0000000000000000000000000000000000000000000000000000000000000000'
  disk: 64GiB
  cores: 4
  cpu: host
  machine: q35
  firmware: uefi
  cloudInit:
    packages: [ubuntu-desktop-minimal, spice-vdagent, xrdp]
