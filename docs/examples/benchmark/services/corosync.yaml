# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/corosync
cluster: example
links: [cluster]
token: 8000
pingInterval: 200
