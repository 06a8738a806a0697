# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: certified
title: One Debian server that serves a wiki with a certificate from ACME
platform: debian
debian: 13
management: { network: lan }
