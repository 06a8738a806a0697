# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/node
id: 1
addresses:
  lan:
    port: eno1
    address: [192.168.7.11, 'fd00:7::11']
    gateway: 192.168.7.1
