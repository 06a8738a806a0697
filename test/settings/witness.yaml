# Two servers that vote, and a third machine that has a vote as well: by file.
lab.yaml:
  {
    name: witness,
    platform: debian,
    debian: 13,
    management: { network: lan },
    acceptWarnings: [{ rule: even-votes, subject: corosync, reason: A third node is ordered. }],
  }
networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24] }
  rack: { carrier: physical, subnets: [10.0.3.0/24] }
nodes/n1.yaml:
  id: 1
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.11 }
nodes/n2.yaml:
  id: 2
  addresses:
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.12 }
services/interfaces.yaml: { hosts: [nodes] }
services/corosync.yaml:
  {
    cluster: witness,
    links: [lan],
    device: { host: 192.0.2.53, network: lan, algorithm: ffsplit, votes: 1, tls: 'on', ssh: { user: pi, port: 22 } },
  }
