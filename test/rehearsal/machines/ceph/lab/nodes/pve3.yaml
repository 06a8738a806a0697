id: 3
addresses:
  lan:
    port: eno1
    address: 192.0.2.13/24
    gateway: 192.0.2.1
  storage:
    port: eno2
    address: 10.9.0.13/24
  replication: 10.10.0.13
