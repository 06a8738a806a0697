# The same lab with another value for each setting, but for those to which the schema knows one: numbers, yes and no, and words of a list.
lab.yaml:
  name: others
  title: Two servers
  domain: others.example
  management: { user: toor, network: rack }
  upkeep: { window: 'Sat 23:00–01:00' }
  keep: { hours: 12 }
networks.yaml:
  services:
    title: For all guests
    interface: vpn1
    router: 10.0.1.254
    virtual: { web: 10.0.1.4 }
  backup: { carrier: physical, subnets: [10.0.2.0/25], bridge: vmbr5 }
nodes/n2.yaml:
  title: Server 2
  reachedAt: 203.0.113.22
  memory: 128GiB
  tags: [floor]
  addresses:
    lan: { port: eno3, address: 192.0.2.22, gateway: 192.0.2.254 }
    rack: { bond: { ports: [eno2, eno5] } }
guests/g3.yaml:
  title: Two desktops
  node: n1
  work: play
  memory: 8GiB
  tags: [desks, floor]
  addresses: { services: { address: 10.0.1.24, gateway: 10.0.1.254 } }
services/interfaces.yaml: { hosts: [n1], options: { n1: { vmbr9: [address 10.0.9.2/24] } } }
services/tinc.yaml:
  over: rack
  networks: { backup: { over: lan, keys: { n1: on-host }, options: { PingInterval: 30 } } }
services/hosts.yaml: { network: rack, hosts: [n1] }
services/resolver.yaml: { hosts: [n1], servers: [203.0.113.53] }
services/time.yaml: { hosts: [n1], servers: [ntp2.example.net] }
services/sysctl.yaml: { forwarding: [all], values: { nodes: { vm.swappiness: 20 } } }
services/sshd.yaml:
  hosts: [n1]
  listen: [lan, rack]
  users: [root, anna, ben]
  keys:
    anna:
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBB8XXMGExSDaB8RFVdGnbqkmRTaITqRuYqjnPELUWvI home
      - { key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEVWnaV/S3v0cteoZO9HgUUcrmOD/un7CuQMWaoc5HW3 phone, hosts: [n2] }
services/firewall.yaml:
  hosts: [n1]
  management: [192.0.2.0/24, 198.51.100.0/24]
  docker: false
  forwards: { git: { hosts: [nodes], from: [203.0.113.9], tcp: [2201], udp: [2201], guest: g2, port: 23 } }
  flows: { web: { from: [rack], to: [n1], tcp: [8007], udp: [51821], protocols: [esp] } }
services/keepalived.yaml:
  options: { g1: ['vrrp_track_process web {', 'process apache2', '}'] }
  routers:
    spare:
      network: rack
      address: web
      interface: ens19
      unit: apache2.service
      prefix: 31
      instance: VI_2
      options: { g1: [notify /usr/local/bin/told] }
      priorities: { g2: 240 }
services/dnsmasq.yaml: { servers: { g2: { interface: ens19 } } }
services/power.yaml: { switchOn: { nodes: IPMI }, waitForNodes: 1h, rearmHa: false }
