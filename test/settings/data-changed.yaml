# The same with another value for each setting, but for those to which the schema knows one.
services/dnsmasq.yaml:
  network: rack
  upstream: [203.0.113.53]
  lease: 24h
  options: [cache-size=2000, address=/shop.example/192.0.2.40]
  servers: { n2: { ranges: [192.0.2.100-192.0.2.159] } }
  reservations: { printer: { mac: 'bc:24:11:00:00:16', address: 192.0.2.31 } }
services/etcd.yaml: { cluster: other, network: rack, hosts: [n1, n2] }
services/k3s.yaml:
  network: rack
  servers: [n2]
  agents: [n1]
  agentToken: false
  api: spare
  pods: 10.62.0.0/16
  services: 10.63.0.0/16
  datastore: ['http://192.0.2.12:2379']
  disable: [traefik, servicelb]
  podInterface: eno2
  release: { version: v1.34.1+k3s1, sha256: [bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb] }
services/slapd.yaml:
  {
    hosts: [n2, n1],
    network: rack,
    base: 'dc=others,dc=example',
    verify: false,
    readers: { wiki: wiki.other.password },
  }
