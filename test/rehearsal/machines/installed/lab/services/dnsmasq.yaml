network: cluster
upstream: [198.51.100.53]
servers: { n1: {} }
