# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/dnsmasq
network: lan
upstream: [192.168.7.1]
servers:
  home: {}
