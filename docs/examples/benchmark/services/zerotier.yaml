# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/zerotier
id: 8056c2e21c84a027
subnets: [10.147.17.0/24]
hosts: [nodes]
# Each user's ZeroTier member IDs.
users:
  anna: [87c29dbef6]
  ben: [1d71939404]
access:
  names: { users: [anna, ben], network: services, hosts: [dns1, dns2], tcp: [53], udp: [53] }
  desktops: { users: [anna, ben], network: services, hosts: [desktops], tcp: [3389] }
  monitoring: { users: [anna], network: services, hosts: [front], tcp: [80] }
