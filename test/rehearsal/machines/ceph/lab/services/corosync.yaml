cluster: pooled
links: [lan]
