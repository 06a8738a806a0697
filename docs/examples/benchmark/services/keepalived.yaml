# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/keepalived
routers:
  services:
    network: services
    id: 10
    missed: 7
    password: true
    priorities: { pve1: 250, pve2: 230, pve3: 210 }
  # Incoming traffic for guests goes to one of the two HAProxy hosts.
  ingress:
    network: services
    address: ingress
    id: 20
    missed: 7
    password: true
    priorities: { front1: 250, front2: 230 }
