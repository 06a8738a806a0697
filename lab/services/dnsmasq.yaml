# yaml-language-server: $schema=../../lab.schema.json#/$defs/dnsmasq
network: services
# The providers' resolvers, reached through the virtual router.
upstream: [198.51.100.53, 203.0.113.53]
lease: 48h
servers:
  dns1:
    ranges: [10.0.1.100-10.0.1.149]
  # The servers do not share leases, so each has its own range.
  dns2:
    ranges: [10.0.1.150-10.0.1.199]
options:
  # HAProxy serves this name on the virtual IP "ingress".
  - host-record=prometheus.example.lab,10.0.1.2
