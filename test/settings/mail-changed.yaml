# The same with another value for each setting.
nodes/n1.yaml: { reachedAt: 198.51.100.12 }
services/prometheus.yaml:
  alertmanager: { email: { to: [ben@example.com], from: n1@example.com, server: 'mail.example.org:587', user: n1 } }
