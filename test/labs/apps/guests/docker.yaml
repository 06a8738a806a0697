type: vm
vmid: 120
node: pve1
addresses: { lan: 10.20.0.120 }
