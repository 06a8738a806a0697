# yaml-language-server: $schema=../../lab.schema.json#/$defs/prometheus
network: services
servers: [monitoring]
exporters: [all]
quorum: [nodes]
targets:
  haproxy: { hosts: [front], port: 8404 }
alertmanager:
  webhook: { url: 'https://alerts.example.com/lab' }
