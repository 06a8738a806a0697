# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
type: vm
vmid: 100
node: pve1
addresses: { lan: 192.0.2.100 }
