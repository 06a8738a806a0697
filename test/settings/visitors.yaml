# ZeroTier on two nodes that route two networks, by file.
lab.yaml: { name: visitors, platform: debian, debian: 13, management: { network: lan } }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24], router: 192.0.2.2, virtual: { back: 192.0.2.3 } }
  rack: { carrier: physical, subnets: [10.0.3.0/24], router: 10.0.3.1, virtual: { back: 10.0.3.2 } }
nodes/n1.yaml:
  id: 1
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.11 }
nodes/n2.yaml:
  id: 2
  addresses:
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.12 }
services/interfaces.yaml: { hosts: [nodes] }
services/keepalived.yaml:
  routers:
    lan: { network: lan, id: 20, priorities: { n1: 250, n2: 230 } }
    side: { network: lan, address: back, id: 23, priorities: { n1: 250, n2: 230 } }
    rack: { network: rack, id: 21, priorities: { n1: 250, n2: 230 } }
    back: { network: rack, address: back, id: 22, priorities: { n1: 250, n2: 230 } }
services/zerotier.yaml:
  id: 93afae59630d1f1d
  subnets: [172.25.8.0/22]
  hosts: [nodes]
  users: { eve: [0a1b2c3d4e] }
  access: { web: { users: [eve], network: rack, address: router, tcp: [443] } }
  router: { network: rack, follows: router, address: 172.25.8.1 }
