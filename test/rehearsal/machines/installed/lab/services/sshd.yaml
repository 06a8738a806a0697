hosts: [n1]
listen: [public, cluster]
