network: cluster
servers: [n2]
exporters: [n3]
alertmanager:
  webhook: { url: 'http://198.51.100.1/' }
