name: pooled
title: Three Proxmox VE nodes that run Ceph
platform: proxmox
debian: 13
management:
  user: root
  port: 22
  network: lan
