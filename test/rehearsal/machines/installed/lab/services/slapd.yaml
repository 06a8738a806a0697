hosts: [n1]
network: cluster
base: dc=example,dc=lab
