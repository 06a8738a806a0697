# Two servers with WireGuard between them: by file.
lab.yaml: { name: tunnel, platform: debian, debian: 13, management: { network: lan } }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24] }
  rack: { carrier: physical, subnets: [10.0.3.0/24] }
  fast: { carrier: wireguard, subnets: [10.0.2.0/24] }
nodes/n1.yaml:
  id: 1
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.11 }
    fast: 10.0.2.11
nodes/n2.yaml:
  id: 2
  addresses:
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.12 }
    fast: 10.0.2.12
services/wireguard.yaml:
  over: lan
  networks: { fast: { port: 51820, keys: secrets, detours: true } }
  peers:
    laptop:
      publicKey: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE=
      address: 10.8.0.5
      reach: [{ to: [rack], tcp: [22], udp: [123] }]
  remoteAccess:
    { port: 51700, subnet: 10.8.0.0/24, endpoints: { n1: 10.0.3.11 }, dns: [10.0.3.53], mtu: 1380, keys: on-host }
