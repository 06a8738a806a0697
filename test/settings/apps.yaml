# Applications in two VMs: by file.
lab.yaml: { name: apps, platform: proxmox, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 } }
nodes/n1.yaml: { id: 1, addresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } } }
guests/box1.yaml: { type: vm, vmid: 121, node: n1, addresses: { lan: 192.0.2.121 } }
guests/box2.yaml: { type: vm, vmid: 122, node: n1, addresses: { lan: 192.0.2.122 } }
services/apps.yaml:
  shop:
    hosts: [box1]
    path: /srv/shop
    project: store
    secrets: [DB_PASSWORD]
    initial: [site.ini]
    directories: [/etc, { path: data, owner: '1000:1000', mode: '0750' }]
    save: [./data]
    healthyWithinSeconds: 60
    probe: [{ title: It is there, run: [test, -e, /etc], exit: [0], stdout: ^$, stderrNot: error, withinSeconds: 1 }]
apps/shop/compose.yaml:
  services:
    web:
      image: shop/web:1.0
      environment: [DB_PASSWORD, API_KEY]
      volumes: [./site.ini:/etc/site.ini, ./users.ini:/etc/users.ini, ./data:/data]
apps/shop/site.ini: "title = Shop\n"
apps/shop/users.ini: "admin = anna\n"
