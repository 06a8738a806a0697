# yaml-language-server: $schema=../../../../../../lab.schema.json#/$defs/node
id: 1
addresses:
  lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
