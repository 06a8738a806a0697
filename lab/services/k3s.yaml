# yaml-language-server: $schema=../../lab.schema.json#/$defs/k3s
network: services
servers: [kubernetes]
# HAProxy forwards API requests to a healthy server.
api: ingress
# Replace the version and the checksum with those of a current release.
release:
  version: v1.34.1+k3s1
  sha256: ['0000000000000000000000000000000000000000000000000000000000000000']
disable: [servicelb]
