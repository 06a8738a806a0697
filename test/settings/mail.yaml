# A server that is watched, and writes letters about it: by file.
lab.yaml: { name: mail, platform: debian, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24] } }
nodes/n1.yaml:
  id: 1
  reachedAt: 198.51.100.11
  addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }
services/prometheus.yaml:
  network: lan
  servers: [n1]
  exporters: [n1]
  alertmanager: { email: { to: [anna@example.com], from: lab@example.com, server: 'mail.example.com:587', user: lab } }
