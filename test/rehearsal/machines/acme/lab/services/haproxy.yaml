# yaml-language-server: $schema=../../../../../../lab.schema.json#/$defs/haproxy
hosts: [n1, n2, n3]
frontends:
  web:
    backend: wiki
    listen:
      - { network: lan, address: web, port: 80 }
backends:
  # The test runs the wiki on the gateway.
  wiki: { network: lan, port: 8080, servers: { wiki: { address: 192.0.2.1 } } }
