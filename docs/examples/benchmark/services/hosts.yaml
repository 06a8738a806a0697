# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/hosts
network: services
