# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/interfaces
hosts: [nodes]
