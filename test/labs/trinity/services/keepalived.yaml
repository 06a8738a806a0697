# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/keepalived
routers:
  api: { network: apps, address: api, id: 8, unit: k3s.service, priorities: { k1: 250, k2: 240, k3: 230 } }
