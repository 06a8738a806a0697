# yaml-language-server: $schema=../../../../../../lab.schema.json#/$defs/node
id: 2
addresses:
  lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
