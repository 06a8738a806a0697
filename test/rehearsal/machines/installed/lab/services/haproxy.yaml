hosts: [n1]
frontends:
  web: { listen: [{ network: cluster, port: 81 }, { network: fast, port: 81 }], backend: metrics }
backends:
  metrics: { network: cluster, port: 9090, servers: { n2: {} } }
