# yaml-language-server: $schema=../../../../../../lab.schema.json#/$defs/keepalived
# The virtual IP is on the host that is deployed last.
routers:
  web: { network: lan, address: web, id: 20, priorities: { n1: 210, n2: 230, n3: 250 } }
