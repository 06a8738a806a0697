# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/haproxy
hosts: [nodes]
frontends:
  web: { listen: [{ network: lan, port: 443, certificate: wiki }], backend: wiki }
backends:
  wiki: { network: lan, port: 8080, servers: { n1: {} } }
