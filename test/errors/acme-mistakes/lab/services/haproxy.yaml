hosts: [nodes]
frontends:
  web:
    listen:
      - { network: public, port: 443, certificate: wiki }
      - { network: public, port: 444, certificate: all }
      - { network: public, port: 445, certificate: shop }
      - { network: public, port: 80, certificate: wiki }
    backend: wiki
backends:
  wiki: { network: services, port: 8080, servers: { pve1: {} } }
