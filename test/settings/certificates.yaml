# A server with certificates from a private ACME authority: by file.
lab.yaml: { name: certificates, platform: proxmox, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 } }
nodes/n1.yaml:
  id: 1
  addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }
services/haproxy.yaml:
  hosts: [n1]
  frontends:
    web: { listen: [{ network: lan, port: 443, certificate: wiki }], backend: wiki }
    git: { listen: [{ network: lan, port: 8443, certificate: git }], backend: wiki }
    mail: { listen: [{ network: lan, port: 9443, certificate: mail }], backend: wiki }
  backends: { wiki: { network: lan, port: 8080, servers: { n1: {} } } }
guests/old.yaml: { type: vm, os: other, vmid: 100, node: n1, addresses: { lan: 192.0.2.100 }, backup: daily }
services/proxmox.yaml:
  version: 9
  certificate: { n1: wiki }
  storage: { nas: { nfs: { server: 192.0.2.5, export: /backups }, content: [backup] } }
  backups: { storage: nas, jobs: { daily: nightly } }
  watch: { importedGuests: [100] }
services/acme.yaml:
  email: anna@example.com
  agreeToTerms: true
  directory: https://ca.example.com/directory
  caFile: acme/root.pem
  certificates:
    wiki: { names: [wiki.example.com], dns: zone }
    git: { names: [git.example.com], dns: other }
    mail: { names: [mail.example.com], dns: own }
  dns:
    zone: { cloudflare: { api: 'https://api.example.com/v4' }, waitSeconds: 60, nameServers: [192.0.2.53] }
    other: { rfc2136: { server: 192.0.2.53, port: 5353, key: first, algorithm: hmac-sha512 } }
    own: { script: { file: acme/first.sh, secret: true, packages: { jq: /usr/bin/jq } } }
files/acme/first.sh: "#!/bin/sh\necho first\n"
files/acme/second.sh: "#!/bin/sh\necho second\n"
files/acme/root.pem: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
files/acme/other.pem: "-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n"
