# Two servers that vote, and one of them is enough: by file.
lab.yaml: { name: pair, platform: debian, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24] } }
nodes/n1.yaml: { id: 1, addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } } }
nodes/n2.yaml: { id: 2, addresses: { lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 } } }
services/interfaces.yaml: { hosts: [nodes] }
services/corosync.yaml: { cluster: pair, links: [lan], twoNode: true }
