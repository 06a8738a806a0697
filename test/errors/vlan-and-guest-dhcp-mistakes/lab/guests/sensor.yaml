type: lxc
vmid: 121
node: pve1
addresses:
  iot: { gateway: 10.20.0.1 }
