# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/k3s
network: services
servers: [kubernetes]
# HAProxy forwards API requests to a healthy server.
api: ingress
datastore: ['http://10.0.1.41:2379', 'http://10.0.1.42:2379', 'http://10.0.1.43:2379']
disable: [servicelb]
