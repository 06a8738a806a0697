# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/time
hosts: [all]
servers: [ntp1.example.net, ntp2.example.net]
