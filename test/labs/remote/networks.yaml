# yaml-language-server: $schema=../../../lab.schema.json#/$defs/networks
lan:
  carrier: physical
  subnets: [192.168.7.0/24, 'fd00:7::/64']
  bridge: br0
