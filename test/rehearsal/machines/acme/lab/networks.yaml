# yaml-language-server: $schema=../../../../../lab.schema.json#/$defs/networks
lan: { carrier: physical, subnets: [192.0.2.0/24], virtual: { web: 192.0.2.2 } }
