# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
type: lxc
vmid: 110
node: pve1
addresses:
  lan: { address: 192.0.2.110, gateway: 192.0.2.100 }
after: [router]
