# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/k3s
network: apps
servers: [control]
agents: [w1]
agentToken: true
api: api
disable: [servicelb]
