# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/guest
type: lxc
vmid: 101
node: home
addresses:
  lan: [192.168.7.21, 'fd00:7::21']
