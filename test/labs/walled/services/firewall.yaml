# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/firewall
hosts: [all]
# The office, and whoever is in the house.
management: [203.0.113.0/24, '2001:db8:7::/64', lan]
flows:
  web:
    from: [anywhere]
    to: [nodes]
    tcp: [443, 8000-8010]
  tunnel:
    from: [203.0.113.9]
    to: [gate1]
    udp: [500, 4500]
    protocols: [esp]
  backup:
    from: [names1, lan]
    to: [gate2]
    tcp: [873]
docker: false
