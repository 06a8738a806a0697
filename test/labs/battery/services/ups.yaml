# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/ups
host: n1
options: { vendorid: '0764', pollonly: true }
feeds: [nodes]
batteryTime: 20m
shutdownAfter: 3m
