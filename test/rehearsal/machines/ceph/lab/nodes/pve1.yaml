id: 1
addresses:
  lan:
    port: eno1
    address: 192.0.2.11/24
    gateway: 192.0.2.1
  storage:
    port: eno2
    address: 10.9.0.11/24
  replication: 10.10.0.11
