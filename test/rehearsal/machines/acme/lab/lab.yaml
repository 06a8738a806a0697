# yaml-language-server: $schema=../../../../../lab.schema.json#/$defs/lab
name: wiki
title: Three Debian servers with HAProxy behind one virtual IP
platform: debian
management: { network: lan }
