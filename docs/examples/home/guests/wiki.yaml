type: lxc
vmid: 110
node: pve1
memory: 1GiB
addresses: { lan: 192.0.2.20 }
create: { storage: local-zfs }
survives: { node: 15m }
