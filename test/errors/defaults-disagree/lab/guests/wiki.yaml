type: lxc
vmid: 180
node: pve1
tags: [small, large]
addresses: { services: 10.0.1.80 }
