# A server with certificates from a private ACME authority: by file.
lab.yaml: { name: certificates, platform: debian, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24] } }
nodes/n1.yaml:
  id: 1
  addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }
services/haproxy.yaml:
  hosts: [n1]
  frontends: { web: { listen: [{ network: lan, port: 443, certificate: wiki }], backend: wiki } }
  backends: { wiki: { network: lan, port: 8080, servers: { n1: {} } } }
services/acme.yaml:
  email: anna@example.com
  agreeToTerms: true
  directory: https://ca.example.com/directory
  caFile: acme/root.pem
  certificates: { wiki: { names: [wiki.example.com], dns: zone } }
  dns: { zone: {}, other: {} }
files/acme/root.pem: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
files/acme/other.pem: "-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n"
