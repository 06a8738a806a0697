hosts: [n1]
