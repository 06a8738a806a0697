# yaml-language-server: $schema=../../../lab.schema.json#/$defs/lab
name: notified
title: One Debian server that sends alerts
platform: debian
debian: 13
management: { network: lan }
notify:
  admin:
    email: { to: [admin@example.com], from: lab@example.com, server: 'mail.example.com:465', user: lab }
  phone:
    ntfy: { url: https://ntfy.example.com/lab, token: true }
