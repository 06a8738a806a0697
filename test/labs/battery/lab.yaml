# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: battery
title: Two Debian servers on a UPS
platform: debian
debian: 13
management: { network: lan }
