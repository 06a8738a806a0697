# Two servers on a UPS, one of which has the cable: by file.
lab.yaml: { name: powered, platform: debian, debian: 13, management: { network: lan } }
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
services/ups.yaml:
  host: n1
  driver: nutdrv_qx
  port: /dev/ttyS0
  options: { offdelay: 60 }
  network: rack
  feeds: [nodes]
  batteryTime: 1h
