# yaml-language-server: $schema=../../lab.schema.json#/$defs/zerotier
# Replace the network ID, the subnet and the member IDs with those at your controller.
id: '0123456789abcdef'
subnets: [10.147.17.0/24]
hosts: [nodes]
# At the controller, route the guests' subnet to this address. It moves with the router of "services".
router: { network: services, address: 10.147.17.1 }
# Each user's ZeroTier member IDs.
users:
  anna: [aaaaaaaaaa]
  ben: [bbbbbbbbbb]
access:
  names: { users: [anna, ben], network: services, hosts: [dns1, dns2], tcp: [53], udp: [53] }
  # The web interface and the SPICE proxy, on the node that is the router.
  desktops: { users: [anna, ben], network: services, address: router, tcp: [8006, 3128] }
  monitoring: { users: [anna], network: services, address: ingress, tcp: [80] }
  kubernetes: { users: [anna], network: services, address: ingress, tcp: [6443] }
