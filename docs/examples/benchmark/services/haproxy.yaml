# yaml-language-server: $schema=../../../../lab.schema.json#/$defs/haproxy
# List the host that holds the virtual address last.
hosts: [front2, front1]
frontends:
  kubernetes:
    mode: tcp
    listen: [{ network: services, address: ingress, port: 6443 }]
    backend: kubernetes
  web:
    listen: [{ network: services, address: ingress, port: 80 }]
    backend: prometheus
    routes:
      prometheus.example.lab: prometheus
backends:
  kubernetes:
    mode: tcp
    network: services
    port: 6443
    servers: { kube1: {}, kube2: {}, kube3: {} }
  prometheus:
    network: services
    port: 9090
    check: { path: /-/ready }
    # Each Prometheus has its own data, so keep a client on one server.
    balance: source
    servers: { monitor1: {}, monitor2: {} }
metrics: { network: services }
