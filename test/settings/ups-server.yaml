# A server on the UPS of a NAS: by file.
lab.yaml: { name: powered, platform: debian, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24] } }
nodes/n1.yaml: { id: 1, addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } } }
services/ups.yaml:
  server: { address: 192.0.2.9, port: 3494, name: qnapups, user: admin }
  feeds: [nodes]
  batteryTime: 1h
  shutdownAfter: 5m
