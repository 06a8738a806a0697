# yaml-language-server: $schema=../../../../../../lab.schema.json#/$defs/firewall
hosts: [nodes]
