type: lxc
vmid: 120
node: pve1
addresses:
  iot: { dhcp: true, gateway: 10.20.0.1 }
