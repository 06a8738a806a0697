type: lxc
vmid: 110
node: pve1
memory: 1GiB
addresses: { lan: 192.168.1.20 }
create: { storage: local-zfs }
survives: { node: 15m }
