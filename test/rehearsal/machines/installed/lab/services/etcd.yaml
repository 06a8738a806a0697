cluster: installed
network: fast
hosts: [n3]
