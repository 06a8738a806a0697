# What keeps names, people and data, on two servers: by file.
lab.yaml: { name: data, platform: debian, debian: 13, management: { network: lan } }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24], virtual: { web: 192.0.2.2, spare: 192.0.2.3 } }
  rack: { carrier: physical, subnets: [10.0.3.0/24] }
nodes/n1.yaml:
  id: 1
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.11 }
nodes/n2.yaml:
  id: 2
  addresses:
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.12, dhcp: true }
services/interfaces.yaml: { hosts: [nodes] }
services/dnsmasq.yaml:
  network: lan
  upstream: [198.51.100.53]
  lease: 48h
  options: [cache-size=1000]
  servers: { n1: {}, n2: { ranges: [192.0.2.100-192.0.2.149] } }
  reservations: { printer: { mac: 'bc:24:11:00:00:15', address: 192.0.2.30 } }
services/etcd.yaml: { cluster: small, network: lan, hosts: [n1], heartbeat: 200, election: 2000, clients: members }
services/k3s.yaml:
  network: lan
  servers: [n1]
  agents: [n2]
  agentToken: true
  api: web
  pods: 10.52.0.0/16
  services: 10.53.0.0/16
  datastore: ['http://192.0.2.11:2379']
  disable: [traefik]
  podInterface: eno1
  release: { version: v1.33.5+k3s1, sha256: [aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa] }
services/slapd.yaml:
  {
    hosts: [n1, n2],
    network: lan,
    base: 'dc=data,dc=example',
    verify: true,
    readers: { wiki: wiki.directory.password },
  }
