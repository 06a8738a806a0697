# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: remote
title: One server at home, which a laptop reaches through the router
domain: remote.example
platform: debian
management:
  network: lan
