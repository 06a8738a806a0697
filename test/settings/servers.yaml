# A lab of Debian servers and their guests, with every setting of hosts and networks, and of what hosts need to be reached: by file.
lab.yaml:
  name: servers
  format: 1
  title: Two servers and what runs on them
  domain: servers.example
  platform: debian
  debian: 13
  management: { user: root, port: 2222, network: lan }
  packages: install
  timeoutFactor: 2
  upkeep: { window: 'Sun 03:00-05:00', restart: unattended, headStartHours: 24 }
  keep: { hours: 24, copies: 14 }

networks.yaml:
  lan: { carrier: physical, subnets: [192.0.2.0/24] }
  rack: { carrier: physical, subnets: [10.0.3.0/24], bridge: vmbr3 }
  services:
    title: For guests
    carrier: tinc
    subnets: [10.0.1.0/24]
    interface: vpn
    bridge: vmbr1
    mtu: 1400
    router: 10.0.1.1
    virtual: { web: 10.0.1.2, spare: 10.0.1.3 }
  backup: { carrier: tinc, subnets: [10.0.2.0/24], bridge: vmbr4 }

nodes/n1.yaml:
  id: 1
  tags: [shelf]
  addresses:
    lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }
    rack: { port: eno2, address: 10.0.3.11 }
    services: 10.0.1.11
    backup: 10.0.2.11
nodes/n2.yaml:
  title: The second server
  id: 2
  platform: debian
  reachedAt: 203.0.113.12
  debian: 12
  memory: 64GiB
  timeoutFactor: 4
  tags: [shelf]
  addresses:
    backup: 10.0.2.12
    services: 10.0.1.12
    rack: { port: bond0, bond: { ports: [eno2, eno4], mode: 802.3ad }, address: 10.0.3.12 }
    lan: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1, line: { latency: 12, loss: 0.5 } }

guests/g1.yaml: { type: vm, vmid: 101, node: n1, addresses: { services: 10.0.1.21, rack: 10.0.3.21 } }
guests/g2.yaml: { type: vm, vmid: 102, node: n2, tags: [desks], addresses: { services: 10.0.1.22, rack: 10.0.3.22 } }
guests/g3.yaml:
  title: A desktop
  type: vm
  vmid: 103
  node: n2
  debian: 12
  work: desk
  timeoutFactor: 6
  memory: 4GiB
  tags: [desks]
  addresses: { services: { address: 10.0.1.23, gateway: 10.0.1.1 } }

services/interfaces.yaml: { hosts: [nodes], options: { n1: { vmbr9: [address 10.0.9.1/24, bridge-ports none] } } }
services/tinc.yaml:
  over: lan
  networks:
    services: { port: 656, keys: on-host }
    backup: { port: 657, over: rack, keys: on-host, options: { PingInterval: 20 } }
services/hosts.yaml: { network: services, hosts: [nodes] }
services/resolver.yaml: { hosts: [nodes], servers: [198.51.100.53] }
services/time.yaml: { hosts: [shelf], servers: [ntp1.example.net] }
services/sysctl.yaml: { forwarding: [nodes], values: { nodes: { vm.swappiness: 10 } } }
services/sshd.yaml:
  hosts: [nodes]
  listen: [lan, services]
  users: [root, anna]
  rootLogin: true
  passwords: true
  keys:
    anna:
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBB8XXMGExSDaB8RFVdGnbqkmRTaITqRuYqjnPELUWvI anna
      - { key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEm+QXrXQICgAxtja0TPwm/dAGVJLWzTsDOWDEQUlVz3 desk, hosts: [n1] }
services/firewall.yaml:
  hosts: [nodes]
  management: [192.0.2.0/24]
  docker: true
  forwards: { git: { hosts: [n1], from: [203.0.113.0/24], tcp: [2200], udp: [2200], guest: g1, port: 22 } }
  flows: { web: { from: [anywhere], to: [nodes], tcp: [8006], udp: [51820], protocols: [gre] } }
services/keepalived.yaml:
  additions: true
  options: { g1: ['vrrp_track_process web {', 'process nginx', '}'] }
  routers:
    services: { network: services, id: 10, priorities: { n1: 250, n2: 230 } }
    web: { network: services, address: web, id: 20, priorities: { n1: 250, n2: 230 } }
    spare:
      network: services
      address: spare
      interface: ens18
      id: 30
      interval: 2
      missed: 4
      preempt: false
      unit: nginx.service
      password: true
      prefix: 32
      instance: VI_1
      options: { g1: ['track_process {', 'web', '}'] }
      priorities: { g1: 250, g2: 230 }
services/dnsmasq.yaml:
  network: services
  upstream: [198.51.100.53]
  additions: false
  servers: { g1: {}, g2: { interface: ens18 } }
services/haproxy.yaml:
  hosts: [nodes]
  frontends: { web: { listen: [{ network: services, address: web, port: 80 }], backend: web } }
  backends: { web: { network: services, port: 8080, servers: { g1: {} } } }
services/zerotier.yaml:
  id: 8056c2e21c84a027
  subnets: [10.147.17.0/24]
  hosts: [nodes]
  users: { anna: [87c29dbef6] }
  access: { desk: { users: [anna], network: services, hosts: [desks], tcp: [3389] } }
services/power.yaml: { switchOn: { nodes: The power button }, waitForNodes: 5m, rearmHa: true }
