cluster: access
links: [public]
